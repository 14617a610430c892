//! `seedbed validate --fix` and `--diff`: edits the files before they are validated, or shows those edits.

use std::collections::{BTreeMap, BTreeSet};

use super::ValidateArgs;
use crate::editing::fix::{FixChoice, FixOutcome, FixedSet, SameFiles, fix};
use crate::editing::{self, diff};
use crate::site::{self, LocalSites};
use seedbed_manifest::Options;
use seedbed_manifest::edit::fixes::Fix;
use seedbed_model::plural;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::screen::Screen;

/// Makes or shows the fixes that the arguments ask for. The exit code is a failure if `--diff` has shown any.
///
/// # Errors
/// When the input is no file, or a file cannot be written.
pub async fn run(args: &ValidateArgs, has_server: bool, screen: Screen) -> Result<Exit, Failure> {
    let Some(choice) = args.fix.or(args.diff.then_some(FixChoice::Safe)) else { return Ok(Exit::Done) };
    let option = if args.diff { "--diff" } else { "--fix" };
    if has_server {
        return Err(Failure::usage(format!("{option} works without a server"))
            .hint("name the product instead, with --dialect or in .seedbed.yaml"));
    }
    if args.diff && screen.format.is_for_programs() {
        return Err(Failure::usage("--diff prints a diff").hint("for programs, the fixes are in: --report sarif"));
    }
    editing::check_editable(option, &[args.paths.as_slice(), &args.layers.overlays].concat())?;
    let FixOutcome { files, made, refused } =
        if args.has_sites() { of_sites(args, choice).await? } else { of_paths(args, choice)? };
    if args.diff {
        screen.write(&diff::unified(&files))?;
    } else {
        editing::write(&files)?;
        made.iter().for_each(|fix| screen.say(&format!("fixed {}", described(fix))));
    }
    for (fix, refusal) in &refused {
        screen.say(&format!("cannot fix {}, because {refusal}", described(fix)));
    }
    let (made, files) = (made.len(), files.len());
    let verb = if args.diff { "would be fixed" } else { "fixed" };
    if made > 0 {
        screen.say(&format!("{} {verb} in {}", plural(made, "finding"), plural(files, "file")));
    }
    Ok(if args.diff && made > 0 { Exit::Failed } else { Exit::Done })
}

fn same_files(sets: &[FixedSet<'_>]) -> SameFiles {
    let paths: BTreeSet<&String> = sets.iter().flat_map(|set| &set.input.sources).map(|source| &source.path).collect();
    let mut first_paths = BTreeMap::new();
    let mut same = SameFiles::default();
    for path in paths {
        let Ok(real) = std::fs::canonicalize(path) else { continue };
        let first = *first_paths.entry(real).or_insert(path);
        same.0.extend((first != path).then(|| (path.clone(), first.clone())));
    }
    same
}

fn described(fix: &Fix) -> String {
    format!("{} at {}:{}: {}", fix.code, fix.place.file, fix.place.line, fix.title)
}

fn of_paths(args: &ValidateArgs, choice: FixChoice) -> Result<FixOutcome, Failure> {
    let options = Options { dialect: args.dialect.into(), only_findings: true, ..Options::default() };
    let adapt = |input: &mut Input| {
        if let Some(product) = args.dialect.remote_product() {
            seedbed_target_lxd::product::apply_product_rules(input, product);
        }
    };
    let mut sets = Vec::new();
    for paths in args.sets() {
        sets.push(FixedSet { input: args.gather(paths, &options)?, options, adapt: Box::new(adapt), is_chosen: true });
        // With overlays, the sets of `--each` share files. Otherwise only those with findings stay in memory.
        sets.pop_if(|set| set.input.loaded.findings.is_empty() && args.layers.overlays.is_empty());
    }
    let same = same_files(&sets);
    Ok(fix(sets, choice, &same))
}

/// Every site is loaded, because a fix for one must not break a file for another.
async fn of_sites(args: &ValidateArgs, choice: FixChoice) -> Result<FixOutcome, Failure> {
    args.check_site_options(false)?;
    // The validation reports what is wrong with the file of sites.
    let Ok(sites) = LocalSites::read(site::dir_of(&args.paths)?).await else { return Ok(FixOutcome::default()) };
    let mut sets = Vec::new();
    for batch in sites.file.sites.chunks(site::PARALLEL_SITES) {
        for (site, input) in batch.iter().zip(sites.offline_inputs(batch).await) {
            sets.push(FixedSet {
                input: crate::total::trimmed(input, false),
                options: Options::default(),
                adapt: Box::new(|input| site::adapt_offline(site, input)),
                is_chosen: args.site.as_ref().is_none_or(|name| *name == site.name),
            });
        }
    }
    let same = same_files(&sets);
    Ok(fix(sets, choice, &same))
}
