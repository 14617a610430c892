//! A plan as Markdown, for a comment on a pull request.
//!
//! Whatever a manifest or the cluster has contributed stands in one code block, and begins in its fifth column. There no text
//! is markup, a mention or a command for the forge, and none can close the block.

use std::iter::once;

use seedbed_model::{Finding, printable};
use seedbed_plan::{Plan, RenderOptions};

/// GitHub takes 65,536 characters in a comment. The rest is left for what a pipeline adds.
const BYTES_MAX: usize = 60_000;
/// The room for the text around the code block.
const FRAME_BYTES: usize = 500;

/// What a plan comes to, for a heading.
pub fn verdict(plan: &Plan) -> &'static str {
    match (plan.barred.is_empty(), plan.is_empty()) {
        (false, _) => "refused",
        (true, false) => "changes",
        (true, true) if plan.has_undecided_changes() => "changes whose effect depends on the cluster",
        (true, true) if plan.has_uncompared_secrets() => "secrets not compared, no other changes",
        (true, true) => "no changes",
    }
}

fn remark(plan: &Plan) -> &'static str {
    match plan.has_uncompared_secrets() {
        true => "Secrets were not compared: the apply may change them, and restart what uses them.\n\n",
        false => "",
    }
}

/// The notes of a plan whose changes are shown elsewhere.
pub fn notes(plan: &Plan, title: &str) -> String {
    let lines: Vec<String> =
        once(format!("Notes  {title}")).chain(plan.notes.iter().map(|note| format!("  ? {}", note.message))).collect();
    format!("### seedbed plan: notes\n\n{}{}", remark(plan), code_block(&lines.join("\n")))
}

/// The summary of plans without changes.
pub fn unchanged(verdict: &str, title: &str) -> String {
    format!("### seedbed plan: {verdict}\n\n{}", code_block(&format!("Plan  {title}: nothing to change")))
}

/// The plan with its errors, in at most [`BYTES_MAX`] bytes.
pub fn summary(plan: &Plan, title: &str) -> String {
    let (verdict, remark) = (verdict(plan), remark(plan));
    // Errors come first, so that a cut keeps them.
    let mut lines: Vec<String> = plan.barred.iter().map(|error| format!("! {error}")).collect();
    lines.push(plan.render(&RenderOptions::plain(title)));
    format!("### seedbed plan: {verdict}\n\n{remark}{}", code_block(&lines.join("\n")))
}

/// Why there is no plan. Without this, a comment of an earlier run would seem to be current.
pub fn failure(message: &str, errors: &[Finding]) -> String {
    let lines: Vec<String> = once(format!("! {message}")).chain(errors.iter().map(|it| format!("! {it}"))).collect();
    format!("### seedbed plan: failed\n\n{}", code_block(&lines.join("\n")))
}

/// The summaries of several sites: those that fit into [`BYTES_MAX`] bytes, each whole.
pub fn joined(summaries: &[String]) -> String {
    let mut text = String::new();
    let mut left_out = 0;
    for summary in summaries {
        if text.is_empty() || text.len() + summary.len() <= BYTES_MAX - FRAME_BYTES {
            text.push_str(summary);
            text.push('\n');
        } else {
            left_out += 1;
        }
    }
    if left_out > 0 {
        text.push_str(&format!(
            "**This is incomplete:** a summary has at most {BYTES_MAX} bytes. Sites left out: {left_out}. \
             The output of `seedbed plan` has all of them.\n"
        ));
    }
    text
}

fn code_block(text: &str) -> String {
    let (text, mut block) = (printable(text), String::new());
    let mut lines = text.lines().map(indented).peekable();
    while let Some(line) = lines.next_if(|line| block.len() + line.len() <= BYTES_MAX - FRAME_BYTES) {
        block.push_str(&line);
    }
    let cut = match lines.count() {
        0 => String::new(),
        left_out => format!(
            "\n**This plan is incomplete:** a summary has at most {BYTES_MAX} bytes. Lines left out: {left_out}. \
             The output of `seedbed plan` has all of them.\n"
        ),
    };
    format!("```diff\n{block}```\n{cut}")
}

/// A line of the block. The symbol of a change moves to the first column, where it gives the line its colour.
fn indented(line: &str) -> String {
    let content = line.trim_start_matches(' ');
    match content.split_once(' ') {
        Some((symbol @ ("+" | "-" | "!"), rest)) => {
            format!("{symbol}   {}  {rest}\n", &line[..line.len() - content.len()])
        }
        _ => format!("    {line}\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_leaves_the_code_block() {
        let block = code_block("  + profile/a\n```\n@all <img src=x>\r```\n/merge\n- ```\u{2028}~~~");
        let lines: Vec<&str> = block.split('\n').collect();
        assert_eq!((lines[0], lines[1]), ("```diff", "+       profile/a"));
        assert_eq!(lines[lines.len() - 2..], ["```", ""]);
        assert!(lines[1..lines.len() - 2].iter().all(|line| line[1..].starts_with("   ")), "{block}");
        assert!(!block.contains(['\r', '\u{2028}']), "{block}");
    }

    #[test]
    fn a_long_plan_is_cut_between_lines_and_says_so() {
        let block = code_block(&"  + profile/é\n".repeat(10_000));
        let (shown, remark) = block.rsplit_once("```\n").expect("a closed block");
        let left_out = 10_000 - shown.matches('é').count();
        assert!(remark.contains(&format!("60000 bytes. Lines left out: {left_out}.")), "{remark}");
        assert!(block.len() + 200 <= BYTES_MAX, "{}", block.len());
    }
}
