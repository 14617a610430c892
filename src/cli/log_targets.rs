//! `--log` names modules by their public paths, such as `seedbed::store`. The target of a log record begins with its crate.

/// The public modules whose code is in crates with other names. The longer path comes first.
const MOVED: &[(&str, &[&str])] = &[
    ("host::linux", &["linux"]),
    ("host::fake", &["fake"]),
    ("host", &["host", "linux", "fake"]),
    ("watch", &["sync"]),
    ("service", &["service", "backups", "membership", "recovery", "replication", "sources", "webhooks", "workloads"]),
    ("http", &["http", "backups", "membership", "recovery", "replication", "sources", "webhooks", "workloads"]),
    ("daemon", &["daemon", "backups", "membership", "recovery", "replication", "sources", "webhooks", "workloads"]),
];

/// Rewrites each directive for a public path into directives for the crates that have its code.
pub fn of_crates(levels: &str) -> String {
    levels.split(',').flat_map(directives).collect::<Vec<_>>().join(",")
}

fn directives(directive: &str) -> Vec<String> {
    let Some(path) = directive.strip_prefix("seedbed::") else { return vec![directive.to_owned()] };
    match MOVED.iter().find_map(|(module, crates)| Some((path.strip_prefix(module)?, crates))) {
        Some((rest, crates)) => crates.iter().map(|name| format!("seedbed_{name}{rest}")).collect(),
        None => vec![format!("seedbed_{path}")],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_paths_select_the_crates_that_have_their_code() {
        for (levels, wanted) in [
            ("info,seedbed::store=debug", "info,seedbed_store=debug"),
            ("seedbed::host::linux::network=trace", "seedbed_linux::network=trace"),
            ("seedbed::host=warn", "seedbed_host=warn,seedbed_linux=warn,seedbed_fake=warn"),
            ("seedbed=debug,hyper=off,seedbed_sync=info", "seedbed=debug,hyper=off,seedbed_sync=info"),
        ] {
            assert_eq!(of_crates(levels), wanted);
        }
    }
}
