//! What `drift --write` has written and left, for people and for programs.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::changes::{LeftValue, WantedChanges};
use crate::editing::diff;
use seedbed_manifest::edit::file::FileEdit;
use seedbed_manifest::edit::wanted::{NotWritten, WantedValue};
use seedbed_manifest::edit::write_back::WrittenBack;
use seedbed_model::{Key, plural};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// A longer value is named without being shown.
const SHOWN_CHARS_MAX: usize = 60;

pub struct WriteReport {
    written: Vec<WrittenValue>,
    left: Vec<LeftValue>,
    /// The number of drifted values that the files had already.
    present: usize,
    files: Vec<FileEdit>,
    is_dry_run: bool,
}

struct WrittenValue {
    change: WantedValue,
    file: String,
}

impl WriteReport {
    pub fn new(wanted: WantedChanges, written_back: WrittenBack, is_dry_run: bool) -> Self {
        let WantedChanges { changes, mut left, present } = wanted;
        let mut written = Vec::new();
        for (change, outcome) in changes.into_iter().zip(written_back.outcomes) {
            match outcome {
                Ok(file) => written.push(WrittenValue { change, file }),
                Err(why) => {
                    left.push(LeftValue { field: field_of(&change), reason: reason(&why, &change), key: change.key })
                }
            }
        }
        left.sort_by(|one, other| (&one.key, &one.field).cmp(&(&other.key, &other.field)));
        Self { written, left, present, files: written_back.files, is_dry_run }
    }

    /// Whether the files on the disk lack a difference.
    pub fn has_differences(&self) -> bool {
        !self.left.is_empty() || self.is_dry_run && !self.written.is_empty()
    }

    /// The objects that differ.
    pub fn keys(&self) -> BTreeSet<Key> {
        let written = self.written.iter().map(|value| &value.change.key);
        written.chain(self.left.iter().map(|value| &value.key)).cloned().collect()
    }

    pub fn show(&self, screen: Screen) -> Result<(), Failure> {
        if screen.format.is_for_programs() {
            return screen.write_value(&self.json());
        }
        if self.is_dry_run {
            screen.write(&diff::unified(&self.files))?;
            self.left_lines().for_each(|line| screen.say(&line));
            return Ok(());
        }
        let written = self.written.iter().map(|WrittenValue { change, file }| {
            let (sign, what) = match (&change.value, shown(change)) {
                (None, _) => ('-', field_of(change)),
                (Some(_), Some(value)) => ('~', format!("{}: {value}", field_of(change))),
                (Some(_), None) if change.path.is_empty() => ('+', "the whole object".to_owned()),
                (Some(_), None) => ('~', field_of(change)),
            };
            format!("  {sign} {}  {what}  ({file})", change.key)
        });
        screen.write(&written.chain(self.left_lines()).map(|line| line + "\n").collect::<String>())
    }

    fn left_lines(&self) -> impl Iterator<Item = String> {
        self.left.iter().map(|LeftValue { key, field, reason }| format!("  ? {key}  {field} is not written: {reason}"))
    }

    fn json(&self) -> Value {
        let written = |value: &WrittenValue| json!({"key": value.change.key, "field": field_of(&value.change), "file": value.file});
        let left = |value: &LeftValue| json!({"key": value.key, "field": value.field, "reason": value.reason});
        json!({
            "dry_run": self.is_dry_run,
            "written": Vec::from_iter(self.written.iter().map(written)),
            "left": Vec::from_iter(self.left.iter().map(left)),
        })
    }

    /// `apply` says how to apply the set.
    pub fn summary(&self, apply: &str) -> String {
        let left = if self.left.is_empty() { String::new() } else { format!(", {} left", self.left.len()) };
        let changes = plural(self.written.len(), "change");
        let files = plural(self.files.len(), "file");
        match (self.written.is_empty(), self.is_dry_run) {
            (true, _) if self.present > 0 && self.left.is_empty() => {
                format!("Nothing to write: the files have the changed values already. Commit them, or run: {apply}")
            }
            (true, _) => format!("Nothing to write{left}."),
            (false, true) => format!("{changes} would be written to {files}{left}. Nothing was changed."),
            (false, false) => {
                format!("{changes} written to {files}{left}. Review and commit the files, or run: {apply}")
            }
        }
    }
}

fn field_of(change: &WantedValue) -> String {
    if change.path.is_empty() { "object".to_owned() } else { change.path.join(".") }
}

fn shown(change: &WantedValue) -> Option<&str> {
    let is_short = |text: &&str| text.chars().count() <= SHOWN_CHARS_MAX && !text.contains(char::is_control);
    change.value.as_ref()?.as_str().filter(is_short)
}

fn reason(why: &NotWritten, change: &WantedValue) -> String {
    match shown(change) {
        Some(value) => format!("{why}; the server has `{value}`"),
        None => why.to_string(),
    }
}
