//! LXD's messages. LXD words the same refusal slightly differently for each kind, and scripts match these texts.

use super::Refusal;
use seedbed_kinds::{Kind, Texts, variant};
use seedbed_model::{Key, MemberName, Spec, suggest};

/// The messages for one kind.
pub struct Messages<'a> {
    key: &'a Key,
    spoken: &'static str,
    /// The field that LXD calls `driver` or `type`.
    field: &'static str,
    texts: Texts,
}

impl<'a> Messages<'a> {
    pub fn of(kind: &dyn Kind, key: &'a Key) -> Self {
        let field = kind.variants().map_or("type", |variants| variants.field);
        Self { key, spoken: kind.words().spoken, field, texts: kind.texts() }
    }

    // `Storage pool`, `Network`.
    fn capital(&self) -> String {
        capital(self.spoken)
    }

    // `pool`, `network`.
    fn short(&self) -> &'static str {
        if self.texts.short.is_empty() { self.spoken } else { self.texts.short }
    }

    pub fn not_found(&self) -> Refusal {
        Refusal::new(404, format!("{} not found", self.capital()))
    }

    pub fn protected(&self) -> Refusal {
        Refusal::new(403, format!("The {} {} is protected", self.spoken, self.key.name))
            .hinting(format!("to remove the protection: {}", suggest!("protect {} --off", self.key)))
    }

    pub fn already_exists(&self) -> Refusal {
        Refusal::new(409, format!("The {} already exists", self.spoken))
    }

    pub fn already_created(&self, clustered: bool) -> Refusal {
        let word = if clustered { Texts::USUAL.exists_alone } else { self.texts.exists_alone };
        Refusal::new(500, format!("The {} {word}", self.spoken))
    }

    pub fn not_defined_on(&self, members: &[MemberName]) -> Refusal {
        let names: Vec<&str> = members.iter().map(MemberName::as_str).collect();
        let example = names.first().copied().unwrap_or_default();
        Refusal::new(500, format!("{} not defined on nodes: {}", capital(self.short()), names.join(", ")))
            .hinting(format!("define it there first, with --target {example}, or apply a manifest"))
    }

    pub fn not_pending(&self) -> Refusal {
        Refusal::new(500, format!("{} not pending on any node (use --target <node> first)", capital(self.short())))
            .hinting("or declare it in a manifest: seedbed apply defines and creates it on all members in one go")
    }

    pub fn global_key_at_define(&self, name: &str) -> Refusal {
        let text = format!("Config key \"{name}\" may not be used as member-specific key");
        Refusal::new(self.texts.shared_key_status, text)
    }

    pub fn member_key_at_create(&self, name: &str) -> Refusal {
        Refusal::new(500, format!("Config key \"{name}\" is cluster member specific"))
    }

    pub fn defined_twice(&self, member: &MemberName) -> Refusal {
        let text = format!("The {} {} on member \"{member}\"", self.spoken, self.texts.defined_again);
        Refusal::new(400, text)
    }

    pub fn other_variant_at_define(&self) -> Refusal {
        let Self { spoken, field, texts, .. } = self;
        let usual = || format!("Requested {spoken} {field} doesn't match {field} in existing database record");
        Refusal::new(500, if texts.other_variant.is_empty() { usual() } else { texts.other_variant.to_owned() })
    }

    /// Only objects with member-specific keys can be defined for single members.
    pub fn without_member_keys(&self, kind: &dyn Kind, spec: &Spec) -> Refusal {
        let what = match kind.variants() {
            Some(variants) => format!("{} {} \"{}\"", self.capital(), variants.field, variant(spec)),
            None => format!("A {}", self.spoken),
        };
        Refusal::new(400, format!("{what} does not support member specific config"))
    }

    pub fn other_variant_at_create(&self, requested: &str, stored: &str) -> Refusal {
        let word = self.field;
        Refusal::new(
            500,
            format!(
                "Requested {} {word} \"{requested}\" doesn't match {word} in existing database record \"{stored}\"",
                self.spoken
            ),
        )
    }

    pub fn not_in_pending_state(&self) -> Refusal {
        Refusal::new(500, format!("{} is not in pending state", self.capital()))
    }

    pub fn partially_created(&self) -> Refusal {
        Refusal::new(
            500,
            format!(
                "{} already partially created. Please do not specify any global config when re-running create",
                self.capital()
            ),
        )
    }

    pub fn update_too_early(&self) -> Refusal {
        Refusal::new(400, format!("Cannot update {} global config when not in created state", self.spoken))
    }

    pub fn global_key_at_update(&self, name: &str) -> Refusal {
        Refusal::new(400, format!("Config key \"{name}\" may not be used as {}", self.texts.own_key))
    }

    pub fn member_key_at_update(&self, name: &str) -> Refusal {
        Refusal::new(400, format!("Config key \"{name}\" is cluster member specific"))
            .hinting("select a member: --target NAME")
    }

    pub fn in_use(&self, users: &[Key]) -> Refusal {
        let names: Vec<String> = users.iter().map(Key::to_string).collect();
        Refusal::new(400, format!("The {} is currently in use", self.spoken))
            .hinting(format!("used by {}", names.join(", ")))
    }

    pub fn snapshot_not_found(&self) -> Refusal {
        Refusal::new(404, format!("{} snapshot not found", self.capital()))
    }

    pub fn being_removed(&self) -> Refusal {
        Refusal::new(409, format!("The {} is being removed", self.spoken))
            .hinting(format!("try again after that; to keep it: {}", suggest!("undelete {}", self.key)))
    }

    /// The referenced object is not usable yet.
    pub fn not_fully_created(&self) -> Refusal {
        Refusal::new(500, format!("Specified {} is not fully created", self.short()))
    }

    /// A project with objects in it stays as it is: `what` is `removed` or `renamed`.
    pub fn not_empty(&self, what: &str) -> Refusal {
        Refusal::new(400, format!("Only empty {}s can be {what}", self.spoken))
    }

    pub fn undeletable(&self) -> Refusal {
        Refusal::new(403, self.texts.undeletable)
    }

    pub fn unrenamable(&self) -> Refusal {
        Refusal::new(403, self.texts.unrenamable)
    }

    /// The refusal of an invalid name or an unknown variant.
    pub fn malformed(&self, kind: &dyn Kind, spec: &Spec) -> Option<Refusal> {
        let bad = |text: &str| Some(Refusal::new(400, text));
        if self.key.name.is_empty() {
            return bad("No name provided");
        }
        // The name of what belongs to one member begins with its place there, and its kind checks it.
        if self.key.name.contains('/') && self.key.location.is_none() {
            return bad(&format!("{} names may not contain slashes", self.capital()));
        }
        let required = kind.variants().filter(|variants| variants.default.is_none())?.field;
        match spec.text(required) {
            "" => bad(&format!("No {required} provided")),
            _ if kind.entities(spec).is_empty() => bad(&format!("Unknown {required}")),
            _ => None,
        }
    }
}

fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}
