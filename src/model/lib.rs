//! The data types of Seedbed's domain. They use no input or output, no clock and no randomness, so every other layer
//! may import them.

mod audit;
mod backoff;
mod codes;
mod command;
mod compile_once;
mod condition;
mod config;
mod desired;
mod field_path;
mod finding;
pub mod format_0;
mod freshness;
mod health;
mod hint;
mod key;
mod leftover;
mod liveness;
mod log_fault;
mod management;
mod name;
mod number;
mod object;
mod prior_action;
pub mod program;
mod read_set;
mod spec;
mod state;
mod tally;
mod text;
mod waves;

pub use audit::{AuditCheck, AuditEntry, AuditedAction, AuditedChange, BrokenEntry, ChainedEntry, Origin};
pub use backoff::Backoff;
pub use codes::{Code, ReasonCode};
pub use command::{Change, Command, Expect, FailedPrecondition, PlacementReport, Put, Reply, Report, Stage, Write};
pub use compile_once::{CollectMap, OrderBy, decode};
pub use condition::{Condition, ConditionState};
pub use config::Config;
pub use desired::{Declared, Desired, Selection, own_of};
pub use field_path::FieldPath;
pub use finding::{Finding, FindingDetail, Label, Place, Severity, Suggestion, pointer, steps_of};
pub use freshness::{Outdated, SILENT_MS_MAX, StaleReason};
pub use health::{DiskSpace, HealthSample, MemberCondition, MemberConditionReason, MemberConditions};
pub use hint::{HintReader, LITE_COMMANDS, ServerOptions, ShellArgument, ShellWords, SuggestedCommand};
pub use key::Key;
pub use leftover::{Leftover, LeftoverCause};
pub use liveness::{LastSeen, Liveness, LivenessReport, MemberLiveness};
pub use log_fault::LogFault;
pub use management::{ApplyMode, Heal, Management, Policy, ReadFiles, SyncPolicy};
pub use name::{KindName, MemberName, ProjectName, natural_order, some_members};
pub use number::{Generation, Level, MemberId, Revision, Term, Timestamp, Version};
pub use object::{Assignment, Object, Phase, Placement, PlacementPhase, PlacementPolicy, PriorObject};
pub use prior_action::PriorAction;
pub use read_set::{PartialState, ReadSet};
pub use spec::Spec;
pub use state::ClusterState;
pub use tally::{AttemptMetrics, AttemptResult, BUCKETS_MS, DurationHistogram};
pub use text::{
    ByteSize, ByteSizeError, Secret, SecretReference, address_covers, is_printable, is_sha256_hex, is_wildcard, millis,
    plural, printable, printable_json, read_bool, read_duration, split_address, with_causes, written_out,
};
pub use text::{
    FirewallBlock, canonical_address, ciphertext, dotenv, is_same_address, json_len, text_file, with_article,
    with_default_port, with_port,
};
pub use waves::{Canary, KeptContent, Waves};
