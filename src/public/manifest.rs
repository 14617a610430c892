//! YAML text to a validated desired state.

pub use seedbed_manifest::{
    Colour, Counts, DeclaredCluster, Dialect, EmitOptions, InputLimits, Layers, Loaded, MemberConfig, MemberSection,
    Options, SecretReference, Source, Sources, SuppressedFinding, Variables, decode, emit, load, load_layers,
    load_layers_with_progress, locate, open_regular, open_regular_below, read_at_most, read_bounded, read_paths,
    render, schema, schema_draft_07, schemas, stray,
};

old_names!(manifest);

/// The rules, each with a stable code.
pub mod codes {
    pub use seedbed_manifest::codes::{RULES, Rule, find};
}

/// Findings in the formats of CI systems.
pub mod report {
    pub use seedbed_manifest::report::{ReportFormat, Run, RunDirectories, markdown, report, report_schema};

    old_names!(report);

    /// A bounded list of findings.
    pub mod findings {
        pub use seedbed_manifest::report::findings::{Findings, clip};
    }

    /// Locates findings in the text.
    pub mod locate {
        pub use seedbed_manifest::report::locate::locate;
    }

    /// Masks the values of secret keys in excerpts of a file.
    pub mod redact {
        pub use seedbed_manifest::report::redact::redact;
    }

    /// Renders findings for people in the style of rustc, with annotate-snippets.
    pub mod render {
        pub use seedbed_manifest::report::render::{Colour, render};
    }
}
