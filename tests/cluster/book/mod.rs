//! The book and the README, typed as they are written. [`Page`] is what the test of a page uses:
//!
//! ```text
//! let mut page = Page::section("docs/operating/joining.md", "With a token");    // or Page::read(PATH): all of it
//! let token = page.run(&lab.nodes[0], "seedbed cluster add");                   // the next line, which starts so
//! page.replace("TOKEN", token.trim());
//! page.run_rest(lab);
//! ```
//!
//! In a `console` block:
//!
//! - A command follows `# ` or `$ `; `node2# ` also says where it is typed. A comment follows two blanks and `#`.
//! - It must exit with 0, or with what its comment starts with: `# exit 4`.
//! - Each line below it must be in its output. `…` stands for any text. Digests, the widths of columns and numbers
//!   may differ, except numbers in names, addresses, values of keys, and what plans and quorums count.
//! - `<!-- not run: REASON -->` on the line above the block leaves it out. Its commands are still parsed.
//!
//! A [`Page`] that is dropped with commands left fails its test. Write its path and heading as literals: the rule that
//! every block is run looks for them in the file of the test.

mod chapters;
mod examples;
mod jobs;
mod markdown;
mod page;
mod real_lxd;
mod remote;
mod rules;
mod setup;
mod step;

pub use page::Page;
pub use setup::with_cluster;
