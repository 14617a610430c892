//! The key table: every configuration key of LXD and Incus, with its form, scope and default.
//!
//! Validation, suggestions, the detection of secrets and the split by member all use this table.

use std::sync::{LazyLock, OnceLock};

use super::form::{Base, Form};
use super::fx_hash::FxHashMap;

/// One configuration key of one entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyInfo {
    /// The configuration map that the key belongs to: `storage-zfs`, `network-bridge`, `server`.
    pub entity: &'static str,
    /// The key; a step in capitals matches any name, a final `*` any text.
    pub key: &'static str,
    /// The form of its value.
    pub form: Form,
    /// Whether its value may differ between members.
    pub scope: KeyScope,
    /// The default value in words; empty when there is none.
    pub default: &'static str,
    /// The products that have the key: `lxd`, `incus`, `both`, `seedbed`, or `old` for keys that both have removed.
    pub dialect: &'static str,
    /// Whether the value can change after the creation of the object.
    pub edit: Edit,
    /// The accepted words, separated by bars. With a final `…` other values of the form are valid, too. Empty when only
    /// the form counts.
    pub words: &'static str,
}

impl KeyInfo {
    /// The accepted words; see [`has_other_words`](Self::has_other_words).
    pub fn words(&self) -> impl Iterator<Item = &'static str> {
        self.words.split('|').filter(|word| !word.is_empty() && *word != "…")
    }

    /// Whether other values than the words are valid.
    pub fn has_other_words(&self) -> bool {
        self.words.is_empty() || self.words.ends_with('…')
    }

    /// Whether a value is valid. An empty value unsets the key.
    pub fn takes(&self, value: &str) -> bool {
        let is_one =
            |text: &str| self.words().any(|word| word == text) || self.has_other_words() && self.form.fits(text);
        // A word such as `@startup` may be one of several schedules.
        value.is_empty() || is_one(value) || self.form.base == Base::Cron && value.split(", ").all(is_one)
    }

    /// The valid values in words, with an example.
    pub fn wanted(&self) -> String {
        let words: Vec<&str> = self.words().collect();
        match (words.is_empty(), self.has_other_words()) {
            (true, _) => self.form.wanted(),
            (false, false) => format!("one of {}", words.join(", ")),
            (false, true) if self.form.base == Base::Text => format!("text, such as {}", words.join(", ")),
            (false, true) => format!("{}, or {}", words.join(", "), self.form.wanted()),
        }
    }
}

/// Whether a value can change after the creation of the object, by the key alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edit {
    /// Yes, unless the kind refuses the change.
    Open,
    /// No: it is fixed after the member has created the object, such as the source of a pool.
    Fixed,
}

/// Whether the value of a key may differ between members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyScope {
    /// No: it is the same on all members.
    Global,
    /// Yes: each member has its own value.
    Member,
    /// It depends on the product: LXD stores one value for all members, Incus one per member.
    Either,
}

/// Longer texts get no suggestion.
const MEANT_BYTES_MAX: usize = 100;

/// The entities, ordered by name, with their positions.
struct Table {
    entities: Vec<Entity>,
    places: FxHashMap<&'static str, usize>,
}

/// The keys of one entity. They are parsed on first use, because a manifest needs only a few entities.
struct Entity {
    name: &'static str,
    text: &'static str,
    keys: OnceLock<Keys>,
}

struct Keys {
    /// Ordered by key.
    exact: Vec<KeyInfo>,
    /// The position of each key. It is a hash map because every key of every manifest is looked up several times.
    places: FxHashMap<&'static str, usize>,
    patterns: Vec<KeyInfo>,
    /// The cells `edit` that are not empty, by their keys.
    edit_cells: FxHashMap<&'static str, &'static str>,
}

static TABLE: LazyLock<Table> = LazyLock::new(|| Table::of(include_str!("keys.tsv")));

/// The row of a key, with patterns such as `user.*` resolved. `volume.KEY` of a pool is the key of its volumes.
pub fn lookup(entity: &str, key: &str) -> Option<&'static KeyInfo> {
    let direct = TABLE.keys(entity).and_then(|keys| keys.exact(key).or_else(|| keys.pattern(key)));
    direct.or_else(|| {
        // A target is a reference, which a pool does not hand down.
        let key = key.strip_prefix("volume.").filter(|key| !key.starts_with("backups."))?;
        let driver = entity.strip_prefix("storage-").filter(|driver| !driver.starts_with("volume-"))?;
        TABLE.keys(&format!("storage-volume-{driver}"))?.exact(key)
    })
}

/// The row of a key in the first entity that has it.
pub fn lookup_any(entities: &[&str], key: &str) -> Option<&'static KeyInfo> {
    entities.iter().find_map(|entity| lookup(entity, key))
}

/// The cell `edit` of a row.
pub(super) fn edit_cell(info: &KeyInfo) -> &'static str {
    let cell = TABLE.keys(info.entity).and_then(|keys| keys.edit_cells.get(info.key));
    cell.copied().unwrap_or_default()
}

/// All rows of an entity, ordered by key.
pub fn keys_of(entity: &str) -> impl Iterator<Item = &'static KeyInfo> {
    TABLE.keys(entity).into_iter().flat_map(|keys| keys.exact.iter().chain(&keys.patterns))
}

/// The names of all entities.
pub fn entities() -> impl Iterator<Item = &'static str> {
    TABLE.entities.iter().map(|entity| entity.name)
}

/// The known key that is most similar to an unknown one.
pub fn suggest(entities: &[&str], key: &str) -> Option<&'static str> {
    let known = entities.iter().flat_map(|entity| keys_of(entity)).map(|row| row.key);
    nearest(key, known)
}

/// The most similar candidate, if it is similar enough.
pub fn nearest<'a>(text: &str, candidates: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    // The comparison needs time and memory for each pair of characters.
    if text.len() > MEANT_BYTES_MAX {
        return None;
    }
    let worth = |candidate: &str| strsim::normalized_damerau_levenshtein(text, candidate);
    let short = candidates.filter(|candidate| candidate.len() <= MEANT_BYTES_MAX);
    let scored = short.map(|candidate| (worth(candidate), candidate));
    let best = scored.max_by(|(a, _), (b, _)| a.total_cmp(b))?;
    (best.0 >= 0.6).then_some(best.1)
}

/// Parts of words that announce a secret in free text, such as the user data of cloud-init.
pub const SECRET_WORDS: [&str; 7] = ["pass", "secret", "token", "key", "private", "credential", "authorization"];

/// Whether the values of this key are secret.
pub fn is_secret_key(key: &str) -> bool {
    const ENDINGS: [&str; 13] = [
        "password",
        "passwd",
        "passphrase",
        "access_key",
        "secret",
        "token",
        "private_key",
        "client_key",
        "platform_key",
        "api_key",
        "api.key",
        "hmac",
        "encryption_key",
    ];
    // Environment variables are upper case.
    let key = key.to_ascii_lowercase();
    let peer_key = key.contains("peers.") && key.ends_with(".key");
    let is_credential = ["systemd.credential.", "systemd.credential-binary."].iter().any(|it| key.starts_with(it));
    // The whole value is secret, because it contains the credentials of a DNS provider.
    let is_of_provider = key.ends_with("acme.provider.environment");
    peer_key || is_credential || is_of_provider || ENDINGS.iter().any(|ending| key.ends_with(ending))
}

impl Table {
    // The rows of one entity are consecutive.
    fn of(text: &'static str) -> Self {
        let rows = text.split_once('\n').map_or("", |(_, rows)| rows);
        let mut entities: Vec<Entity> = Vec::new();
        let (mut first, mut at) = (0, 0);
        for line in rows.split_inclusive('\n') {
            let name = line.split('\t').next().unwrap_or_default();
            if entities.last().is_none_or(|last| last.name != name) {
                first = at;
                entities.push(Entity { name, text: "", keys: OnceLock::new() });
            }
            at += line.len();
            if let Some(last) = entities.last_mut() {
                last.text = &rows[first..at];
            }
        }
        let places = entities.iter().enumerate().map(|(place, entity)| (entity.name, place)).collect();
        Self { entities, places }
    }

    fn keys(&'static self, entity: &str) -> Option<&'static Keys> {
        let entity = &self.entities[*self.places.get(entity)?];
        Some(entity.keys.get_or_init(|| Keys::of(entity.text)))
    }
}

impl Keys {
    fn of(text: &'static str) -> Self {
        let (patterns, mut exact): (Vec<_>, Vec<_>) = text.lines().filter_map(row).partition(|row| is_pattern(row.key));
        exact.sort_by_key(|row| row.key);
        let places = exact.iter().enumerate().map(|(place, row)| (row.key, place)).collect();
        let edit_cells = text.lines().filter_map(key_and_edit_cell).collect();
        Self { exact, places, patterns, edit_cells }
    }

    fn exact(&self, key: &str) -> Option<&KeyInfo> {
        self.places.get(key).map(|place| &self.exact[*place])
    }

    fn pattern(&self, key: &str) -> Option<&KeyInfo> {
        self.patterns.iter().find(|row| matches_pattern(row.key, key))
    }
}

fn key_and_edit_cell(line: &'static str) -> Option<(&'static str, &'static str)> {
    let mut cells = line.split('\t');
    let key = cells.nth(1)?;
    let edit = cells.nth(4).filter(|cell| *cell != "-")?;
    Some((key, edit))
}

fn row(line: &'static str) -> Option<KeyInfo> {
    let mut cells = line.split('\t');
    let mut next = || cells.next();
    let (entity, key) = (next()?, next()?);
    let form = Form::read(next()?)?;
    let scope = match next()? {
        "local" => KeyScope::Member,
        "either" => KeyScope::Either,
        _ => KeyScope::Global,
    };
    let default = Some(next()?).filter(|text| *text != "-").unwrap_or_default();
    let dialect = next()?;
    let edit = if next()? == "fixed" { Edit::Fixed } else { Edit::Open };
    let words = Some(next()?).filter(|text| *text != "-").unwrap_or_default();
    Some(KeyInfo { entity, key, form, scope, default, dialect, edit, words })
}

/// Whether the key of a row is a pattern: `user.*`, `tunnel.NAME.id`.
pub fn is_pattern(key: &str) -> bool {
    key.ends_with(".*") || key.split('.').any(is_name_step)
}

/// Whether a step of a key matches any name: `NAME` and `POOL_NAME` do, `1GB` does not.
pub fn is_name_step(step: &str) -> bool {
    step.len() > 2 && step.chars().all(|c| c.is_ascii_uppercase() || c == '_')
}

/// Whether a key matches the pattern of a row.
pub fn matches_pattern(pattern: &str, key: &str) -> bool {
    let mut have = key.split('.');
    let mut steps = pattern.split('.').peekable();
    while let Some(step) = steps.next() {
        let Some(part) = have.next() else { return false };
        let is_last = steps.peek().is_none();
        if is_last && (step == "*" || is_name_step(step)) {
            return !part.is_empty();
        }
        if is_name_step(step) {
            if part.is_empty() {
                return false;
            }
        } else if step != part {
            return false;
        }
    }
    have.next().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_of_the_table_is_read() {
        let rows = include_str!("keys.tsv").lines().count() - 1;
        assert_eq!(entities().map(|entity| keys_of(entity).count()).sum::<usize>(), rows);
        assert!(entities().is_sorted(), "the rows of an entity stand together, and entities in their order");
    }

    #[test]
    fn names_and_stars_stand_for_anything() {
        for (entity, key) in [
            ("network-bridge", "user.anything.at.all"),
            ("network-bridge", "bgp.peers.left.address"),
            ("network-bridge", "tunnel.t1.id"),
            ("project", "limits.disk.pool.data"),
            ("storage-zfs", "volume.zfs.use_refquota"),
            ("storage-zfs", "volume.size"),
            ("server", "logging.mine.target.type"),
        ] {
            assert!(lookup(entity, key).is_some(), "{entity} {key}");
        }
        for (entity, key) in [
            ("network-bridge", "bgp.peers.left"),
            ("network-bridge", "bgp.peers.left.colour"),
            ("network-bridge", "user."),
            ("storage-zfs", "volume.lvm.stripes"),
            ("storage-dir", "zfs.pool_name"),
        ] {
            assert!(lookup(entity, key).is_none(), "{entity} {key}");
        }
    }

    #[test]
    fn a_slip_of_the_pen_is_recognised() {
        assert_eq!(suggest(&["storage-zfs"], "sorce"), Some("source"));
        assert_eq!(suggest(&["network-bridge"], "ipv4.adress"), Some("ipv4.address"));
        assert_eq!(suggest(&["network-bridge"], "colour"), None);
    }

    #[test]
    fn secrets_are_known_by_their_key() {
        for key in [
            "core.trust_password",
            "bgp.peers.a.password",
            "loki.auth.password",
            "maas.api.key",
            "acme.provider.environment",
            "environment.DB_PASSWORD",
            "environment.AWS_SECRET_ACCESS_KEY",
            "environment.Api_Key",
            "systemd.credential.db",
            "systemd.credential-binary.tls",
        ] {
            assert!(is_secret_key(key), "{key}");
        }
        for key in [
            "core.https_address",
            "rbac.agent.public_key",
            "oidc.client.id",
            "cluster.join_token_expiry",
            "environment.PATH",
        ] {
            assert!(!is_secret_key(key), "{key}");
        }
    }
}
