//! The names of release bc97785 for items that were moved or renamed since.
//!
//! A path can only be added from within its module, so each of these modules of the facade has a line `old_names!(…)`.

/// Re-exports items under their old names. The documentation shows only the new ones.
macro_rules! aliases {
    ($($($path:ident)::+ as $old:ident,)+) => {
        $(
            #[doc(hidden)]
            #[deprecated(since = "0.2.0", note = "renamed or moved: see src/public/old_names.rs")]
            pub use $crate::$($path)::+ as $old;
        )+
    };
}

/// The old names of one module.
macro_rules! old_names {
    (api) => {
        aliases! {
            api::MembershipStatus as Standing,
            api::ResponseKind as Kind,
            model::Secret as Secret,
            service::EXTENSIONS as EXTENSIONS,
        }
    };
    (client) => {
        aliases! {
            client::BufferedResponse as Answer,
            client::ExternalServer as Outside,
            client::ExternalServerError as OutsideError,
        }
    };
    (daemon) => {
        aliases! {
            daemon::Failpoint as CrashPoint,
            daemon::Failpoints as Crash,
        }
    };
    (host) => {
        aliases! {
            host::DesiredBridge as BridgeAsk,
            host::DesiredPool as PoolAsk,
            host::HostNetwork as Network,
            host::ObservedBridge as BridgeSeen,
            host::ObservedPool as PoolSeen,
            host::ServiceState as Standing,
        }
    };
    (linux) => {
        aliases! {
            host::linux::ToolCommand as Command,
        }
    };
    (http) => {
        aliases! {
            kinds::member::id_of as id_of,
            model::with_causes as with_causes,
            service::ApplyOptions as Order,
            service::ApplyOutcome as Applied,
            service::CLUSTER_ADDRESS as CLUSTER_ADDRESS,
            service::Caller as Caller,
            service::Channel as Line,
            service::Credentials as Credentials,
            service::EXTENSIONS as EXTENSIONS,
            service::Events as Events,
            service::Failpoint as CrashPoint,
            service::Failpoints as Crash,
            service::HTTPS_ADDRESS as HTTPS_ADDRESS,
            service::LocalMember as Node,
            service::Operations as Operations,
            service::Pair as Pair,
            service::Peers as Peers,
            service::PlanOptions as Terms,
            service::Server as Server,
            service::SinceSource as SinceSource,
            service::SystemRng as SystemDice,
            service::Trust as Trust,
            service::WebhookMessage as Letter,
            service::apply as apply,
            service::barred as barred,
            service::check_agreement as check_agreement,
            service::configuration as configuration,
            service::hand_over as hand_over,
            service::hide_secrets as hide_secrets,
            service::offline_after_ms as offline_after_ms,
            service::rfc3339 as rfc3339,
            service::set_source_status as set_source_status,
            service::set_webhook_status as set_webhook_status,
            service::settle as settle,
            service::since_source as since_source,
            service::source_status as source_status,
            service::store_failed as store_failed,
            service::typed as typed,
            service::unreachable as unreachable,
        }
    };
    (kinds) => {
        aliases! {
            kinds::ActOutcome as Outcome,
            kinds::Actuator as Node,
            kinds::AnyActuator as AnyNode,
            kinds::Examined as Reading,
            kinds::KindNames as Words,
            kinds::Rng as Dice,
            kinds::effective_key as home,
            kinds::records::confirmation as confirmation,
            kinds::records::history as history,
            kinds::records::saved_plan as saved_plan,
            kinds::tables::dialect as dialect,
            kinds::tables::extension as extension,
            kinds::tables::key_table as table,
            kinds::tables::meaning as meaning,
            kinds::tables::value as value,
        }
    };
    (profile) => {
        aliases! {
            kinds::device::COMMON as COMMON,
            kinds::device::Shape as Shape,
            kinds::device::entities_of as entities_of,
            kinds::device::shapes as shapes,
        }
    };
    (confirmation) => {
        aliases! {
            kinds::records::confirmation::AppliedObject as Wrote,
            kinds::records::confirmation::AppliedObjects as Written,
            kinds::records::confirmation::IncompleteRollback as Left,
            kinds::records::confirmation::PendingConfirmation as Pending,
            kinds::records::confirmation::RemainingChange as Rest,
        }
    };
    (history) => {
        aliases! {
            kinds::records::history::ApplyRecord as Applied,
            kinds::records::history::PriorObject as Was,
            kinds::records::history::PriorObjects as Before,
        }
    };
    (server) => {
        aliases! {
            kinds::server::ServerKind as Server,
        }
    };
    (source) => {
        aliases! {
            kinds::source::SourceCondition as Condition,
            kinds::source::SourceKind as Source,
            kinds::source::SourceState as Standing,
        }
    };
    (manifest) => {
        aliases! {
            manifest::DeclaredCluster as Cluster,
            manifest::EmitOptions as Frame,
            manifest::InputLimits as Limits,
            manifest::SuppressedFinding as Allowed,
            model::Secret as Secret,
        }
    };
    (report) => {
        aliases! {
            manifest::report::ReportFormat as Format,
        }
    };
    (model) => {
        aliases! {
            model::AttemptMetrics as Tally,
            model::AttemptResult as Ending,
            model::AuditedAction as Did,
            model::AuditedChange as Deed,
            model::BrokenEntry as Broken,
            model::ChainedEntry as Audited,
            model::DurationHistogram as Timing,
            model::FailedPrecondition as Fault,
            model::KeptContent as Kept,
            model::PartialState as Known,
            model::PlacementPolicy as Rollout,
            model::ReadSet as Extent,
            model::SyncPolicy as Claim,
            plan::RolloutProgress as Progress,
            plan::may_act as may_act,
        }
    };
    (plan) => {
        aliases! {
            plan::AppliedChange as Recalled,
            plan::ExportedManifest as Export,
            plan::PendingCreates as Finish,
            plan::PriorState as Past,
            plan::RenderOptions as Look,
            plan::Rollback as TakenBack,
            plan::Style as Meaning,
            plan::applied_changes as recall,
            plan::applies_since as since,
            plan::expect_no_pending as free,
            plan::lxd as two_phase,
            plan::of_revert as of_back,
            plan::preview as whole,
            plan::read_set as extent,
            plan::resume_pending as finish,
            plan::revert as back,
            plan::roll_back as take_back,
            plan::with_management as revised,
        }
    };
    (lxd) => {
        aliases! {
            plan::lxd::ApiRequest as Ask,
        }
    };
    (read_set) => {
        aliases! {
            plan::read_set::of_pending_creates as of_finish,
        }
    };
    (reconcile) => {
        aliases! {
            plan::roles::Candidate as Candidate,
            plan::roles::RoleLimits as Limits,
            plan::roles::voters as voters,
        }
    };
    (store) => {
        aliases! {
            store::AuditQuery as AuditAsk,
            store::MemoryState as Ledger,
            store::StateView as View,
        }
    };
    (watch) => {
        aliases! {
            watch::FollowerEvent as Round,
            watch::Observation as Seen,
            watch::ReadOutcome as Outcome,
            watch::TrackerAction as Action,
            watch::TrackerCounters as Counters,
            watch::TrackerEvent as Event,
            watch::TreeRead as Look,
            watch::WatchTiming as Pace,
        }
    };
    (git) => {
        aliases! {
            watch::git::GitRemote as Remote,
        }
    };
}
