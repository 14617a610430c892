//! Keys, objects, placements, conditions, findings and commands.

pub use seedbed_model::{
    ApplyMode, Assignment, AttemptMetrics, AttemptResult, AuditCheck, AuditEntry, AuditedAction, AuditedChange,
    BUCKETS_MS, BrokenEntry, ByteSize, ByteSizeError, Canary, ChainedEntry, Change, ClusterState, Command, Condition,
    ConditionState, Config, Declared, Desired, DiskSpace, DurationHistogram, Expect, FailedPrecondition, Finding,
    Generation, Heal, HealthSample, KeptContent, Key, KindName, Label, LastSeen, Level, Liveness, LivenessReport,
    LogFault, Management, MemberCondition, MemberConditionReason, MemberConditions, MemberId, MemberLiveness,
    MemberName, Object, Origin, Outdated, PartialState, Phase, Place, Placement, PlacementPhase, PlacementPolicy,
    PlacementReport, Policy, PriorObject, ProjectName, Put, ReadSet, Reply, Report, Revision, SILENT_MS_MAX, Secret,
    SecretReference, Selection, Severity, Spec, Stage, StaleReason, SyncPolicy, Term, Timestamp, Version, Waves, Write,
    address_covers, is_printable, is_sha256_hex, is_wildcard, millis, own_of, plural, pointer, printable,
    printable_json, read_bool, read_duration, split_address, steps_of, with_causes, written_out,
};

old_names!(model);
