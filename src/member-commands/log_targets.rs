//! `--log` names a crate as `seedbed::store`. The target of a log record begins with `seedbed_store`.

/// Rewrites each directive to the target of its crate.
pub fn of_crates(levels: &str) -> String {
    levels.split(',').map(of_crate).collect::<Vec<_>>().join(",")
}

fn of_crate(directive: &str) -> String {
    match directive.strip_prefix("seedbed::") {
        Some(path) => format!("seedbed_{path}"),
        None => directive.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_selects_its_crate() {
        for (levels, wanted) in [
            ("info,seedbed::store=debug", "info,seedbed_store=debug"),
            ("seedbed::linux::network=trace", "seedbed_linux::network=trace"),
            ("seedbed::http::seedbed::apply=trace", "seedbed_http::seedbed::apply=trace"),
            ("seedbed=debug,hyper=off,seedbed_plan=info", "seedbed=debug,hyper=off,seedbed_plan=info"),
        ] {
            assert_eq!(of_crates(levels), wanted);
        }
    }
}
