//! The trial of an apply, from before its first write until its verdict is in force. Whoever has the lock next ends it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::undo::UndoRecord;
use seedbed_model::{Key, Revision, Spec};

/// A trial that has not ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OpenTrial {
    /// That of its apply.
    pub revision: Revision,
    pub by: String,
    pub source: Option<String>,
    pub reason: String,
    /// How long it may take.
    pub time: Duration,
    /// Whether all changes before the verdict are made.
    pub is_written: bool,
    /// Why it has failed, without values.
    pub cause: Option<String>,
    /// How often its rollback was begun.
    pub rollbacks: u8,
    /// Its [`TrialContents`], encrypted.
    pub sealed: String,
}

/// What a client needs to judge a trial, and to undo it.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TrialContents {
    pub undo: UndoRecord,
    pub witnesses: Vec<TrialWitness>,
    /// How long the witnesses are watched.
    pub watch_time: Duration,
    /// The instances that the apply prunes. They are stopped for the verdict, and set aside after it.
    pub stopped: Vec<Key>,
}

/// An instance whose health check has to pass.
#[derive(Clone, Serialize, Deserialize)]
pub struct TrialWitness {
    pub key: Key,
    /// The check of its declaration, and the secrets that the output of that must not show.
    pub declared: Spec,
    /// Whether the apply changes it.
    pub is_changed: bool,
}
