//! The check of the user and group ids for containers: how many containers they allow, and how to get more.

use std::path::Path;

use super::diagnosis::{CheckSeverity, Diagnosis};
use seedbed_host::IdRange;
use seedbed_linux::host;
use seedbed_terminal::input::plural;

const SUBJECT: &str = "containers: ids";
/// The number of ids that is recommended, as LXD does.
const WIDE: u32 = 1_000_000_000;

/// Checks the range of this machine.
pub async fn examine(state_dir: &Path) -> Option<Diagnosis> {
    let containers = host(state_dir).containers;
    let range = containers.engine().await.ok()?.ids?;
    let used = containers.list().await.map_or(0, |all| all.len());
    let tables = ["/etc/subuid", "/etc/subgid"].map(|path| std::fs::read_to_string(path).unwrap_or_default());
    Some(diagnose(range, used, &tables.join("\n")))
}

/// `tables` are the lines of subuid(5) and subgid(5).
fn diagnose(range: IdRange, used: usize, tables: &str) -> Diagnosis {
    let allowed = (range.count / IdRange::COUNT) as usize;
    let message = format!("the range {range} allows {}, {used} in use", plural(allowed, "container"));
    if range.count >= WIDE && used < allowed {
        return CheckSeverity::Ok.of(SUBJECT, &message, "");
    }
    let severity = if used * 10 >= allowed * 9 { CheckSeverity::Warning } else { CheckSeverity::Note };
    let of_other_user = |line: &str| {
        let (first, count) = line.split_once(':').filter(|(user, _)| *user != "root")?.1.split_once(':')?;
        Some(IdRange { first: first.parse().ok()?, count: count.trim().parse().ok()? })
    };
    let taken: Vec<IdRange> = tables.lines().filter_map(of_other_user).collect();
    // The range keeps its start unless it would then overlap that of another user. The last id means "no user".
    let above = IdRange { first: range.first, count: (u32::MAX - 1).saturating_sub(range.first) };
    let remedy = match above.free(WIDE.max(range.count.saturating_mul(2)), &taken) {
        Some(wide) => {
            let ids = format!("{}-{}", wide.first, wide.first + (wide.count - 1));
            format!("usermod --add-subuids {ids} --add-subgids {ids} root")
        }
        None => "give root a larger range, the same in /etc/subuid and /etc/subgid".to_owned(),
    };
    severity.of(SUBJECT, &message, &remedy)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEBIAN: IdRange = IdRange { first: 1_000_000, count: 10_000_001 };

    #[test]
    fn a_narrow_range_is_named_with_the_command_that_widens_it() {
        let found = diagnose(DEBIAN, 3, "me:100000:65536\nroot:1000000:10000001");
        assert_eq!(found.message, "the range 1000000 to 11000000 allows 152 containers, 3 in use");
        assert!(
            found.remedy.starts_with("usermod --add-subuids 1000000-1000999999 --add-subgids 1000000-1000999999 root")
        );
        let severities = [3, 137].map(|used| diagnose(DEBIAN, used, "").severity);
        assert_eq!(severities, [CheckSeverity::Note, CheckSeverity::Warning]);
        assert_eq!(diagnose(IdRange { count: WIDE, ..DEBIAN }, 152, "").severity, CheckSeverity::Ok);
    }

    #[test]
    fn the_wider_range_spares_the_ids_of_other_users() {
        let remedy = diagnose(DEBIAN, 0, "root:1000000:10000001\nme:11000001:65536").remedy;
        assert!(remedy.starts_with("usermod --add-subuids 11065537-1011065536 "), "{remedy}");
    }
}
