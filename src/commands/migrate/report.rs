//! What a migration says before it copies anything, and at its end.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::Serialize;
use serde_json::json;

use super::directory::MigrationProgress;
use super::draft::{Remarks, is_workload};
use super::images;
use super::origin::SourceServer;
use seedbed_model::{Desired, Key, plural, printable};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

const LEFT_STOPPED: &str = "stays stopped on the source";

/// How the copy of an object has ended.
#[derive(Debug)]
pub enum CopyOutcome {
    Copied,
    /// An earlier run has copied it, or the cluster has this very image.
    Present,
    /// It is in use on the source, for this reason.
    Waiting(String),
}

/// The findings and results of one run. Objects are named by their keys.
#[derive(Debug, Default, Serialize)]
pub struct MigrationReport {
    #[serde(flatten)]
    remarks: Remarks,
    /// All that the migration copies, each with what is to be done first.
    planned: Vec<(String, String)>,
    /// What the manifests declare, and one of the servers would refuse.
    refused: BTreeMap<String, String>,
    copied: Vec<String>,
    present: Vec<String>,
    waiting: BTreeMap<String, String>,
    failed: BTreeMap<String, String>,
    /// The containers that were stopped in vain, and run on the source again.
    restarted: Vec<String>,
    /// Those that do not, with the reasons.
    left_stopped: BTreeMap<String, String>,
}

impl MigrationReport {
    /// The remarks of the first run, as far as they still hold for these manifests.
    pub fn new(progress: &MigrationProgress, declared: &Desired, origin: &SourceServer) -> Self {
        let mut remarks = progress.remarks.clone();
        let unlocated = |text: &str| text.parse::<Key>().ok().map(|key| key.unlocated());
        let is_declared = |key: &Key| declared.objects.keys().any(|it| it.unlocated() == *key);
        remarks.left_behind.retain(|key, _| !unlocated(key).is_some_and(|key| is_declared(&key)));
        for key in origin.snapshot.objects.keys().filter(|key| is_workload(key)).map(Key::unlocated) {
            if !is_declared(&key) && !remarks.left_behind.keys().any(|it| unlocated(it).as_ref() == Some(&key)) {
                remarks.left_behind.insert(key.to_string(), vec!["it is not in the manifests".to_owned()]);
            }
        }
        for (key, reason) in images::all(origin, declared).filter_map(|(key, refusal)| Some((key, refusal?))) {
            remarks.left_behind.insert(images::label(key), vec![reason]);
        }
        Self { remarks, ..Self::default() }
    }

    /// Adds an object that is to be copied, with what is special about it.
    pub fn plan(&mut self, label: String, how: String) {
        self.planned.push((label, how));
    }

    /// Adds an object that would be refused.
    pub fn refuse(&mut self, label: String, why: String) {
        self.refused.insert(label, why);
    }

    /// Adds something that is different afterwards.
    pub fn note(&mut self, text: String) {
        self.remarks.notes.push(text);
    }

    /// Shows what cannot come along, and then what is copied.
    pub fn show_ahead(&self, screen: Screen) -> Result<(), Failure> {
        let left =
            self.remarks.left_behind.iter().flat_map(|(key, all)| all.iter().map(move |it| format!("{key}: {it}")));
        let copied =
            self.planned.iter().map(|(key, how)| if how.is_empty() { key.clone() } else { format!("{key}: {how}") });
        let mut text = String::new();
        for (heading, lines) in [
            ("Cannot come along:", left.collect::<Vec<_>>()),
            (
                "Refused until this is corrected:",
                self.refused.iter().map(|(key, why)| format!("{key}: {why}")).collect(),
            ),
            ("Different afterwards:", self.remarks.notes.clone()),
            ("To be copied:", copied.collect()),
        ] {
            let lines: String =
                lines.iter().flat_map(|line| ["  ".into(), printable(line).to_string(), "\n".into()]).collect();
            if !lines.is_empty() {
                let _never_fails = writeln!(text, "{heading}\n{lines}");
            }
        }
        if screen.format.is_for_programs() { Ok(()) } else { screen.write(&text) }
    }

    /// Adds the result for one object, and returns it in words.
    pub fn add(&mut self, label: String, result: Result<CopyOutcome, Failure>) -> String {
        match result {
            Ok(CopyOutcome::Copied) => self.copied.push(label),
            Ok(CopyOutcome::Present) => {
                self.present.push(label);
                return "is here already".to_owned();
            }
            Ok(CopyOutcome::Waiting(why)) => return format!("waits: {}", self.waiting.entry(label).or_insert(why)),
            Err(failure) => return format!("failed: {}", self.failed.entry(label).or_insert(in_one_line(failure))),
        }
        "copied".to_owned()
    }

    /// Corrects the result for an object whose copy was deleted again.
    pub fn take_back(&mut self, label: String, why: String) {
        self.copied.retain(|it| *it != label);
        if !self.failed.contains_key(&label) {
            self.waiting.insert(label, why);
        }
    }

    /// Adds whether an original was started again, and returns it in words.
    pub fn add_original(&mut self, label: String, result: Result<(), Failure>) -> String {
        match result {
            Ok(()) => {
                self.restarted.push(label);
                "runs on the source".to_owned()
            }
            Err(failure) => {
                format!("{LEFT_STOPPED}: {}", self.left_stopped.entry(label).or_insert(in_one_line(failure)))
            }
        }
    }

    /// Adds to a failure what has become of the originals that were stopped in vain.
    pub fn with_originals(&self, failure: Failure) -> Failure {
        let running = self.restarted.iter().map(|key| format!("{key} runs on the source"));
        let stopped = self.left_stopped.iter().map(|(key, why)| format!("{key} {LEFT_STOPPED}: {why}"));
        running.chain(stopped).fold(failure, Failure::detail)
    }

    /// Ends a run that has copied nothing. It fails if a real run would refuse an object.
    pub fn finish_dry_run(&self, screen: Screen) -> Result<Exit, Failure> {
        self.write_for_programs(screen)?;
        if self.refused.is_empty() {
            return Ok(Exit::Done);
        }
        let text = format!("the migration would refuse {}", plural(self.refused.len(), "object"));
        Err(Failure::new(Exit::Failed, text).hint("correct the listed causes, and run the same command again"))
    }

    fn write_for_programs(&self, screen: Screen) -> Result<(), Failure> {
        if screen.format.is_for_programs() {
            let mut value = json!(self);
            value["planned"] = self.planned.iter().map(|(key, _)| key.as_str()).collect();
            value["format_version"] = json!(1);
            screen.write_value(&value)?;
        }
        Ok(())
    }

    /// Ends a run. It fails unless all that the manifests have is here.
    pub fn finish(&self, screen: Screen) -> Result<Exit, Failure> {
        self.write_for_programs(screen)?;
        let (copied, present, left) = (self.copied.len(), self.present.len(), self.remarks.left_behind.len());
        screen.say(&format!("{} copied, {present} here already, {left} left behind.", plural(copied, "object")));
        let open = self.failed.iter().chain(&self.waiting);
        let exit = if self.failed.is_empty() { Exit::NotConverged } else { Exit::Failed };
        let failure = match open.clone().count() {
            0 => return Ok(Exit::Done),
            count => Failure::new(exit, format!("the migration lacks {}", plural(count, "object"))),
        };
        let failure = open.fold(failure, |failure, (key, why)| failure.detail(format!("{key}: {why}")));
        Err(self.with_originals(failure).hint("run the command again with the same directory: it continues with these"))
    }
}

fn in_one_line(Failure { message, details, hints, .. }: Failure) -> String {
    [vec![message], details, hints].concat().join("; ")
}
