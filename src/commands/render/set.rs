//! A valid set, ready to be printed. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::masking::{self, Concealed, ConcealedValues, SecretDisplay};
use seedbed_manifest::DeclaredCluster;
use seedbed_manifest::origins::{SetOrigins, ValueOrigin};
use seedbed_model::{Code, Desired, Key};
use seedbed_terminal::input::Input;

pub struct RenderedSet {
    /// The objects, with their secrets as they are printed.
    pub desired: Desired,
    pub cluster: Option<DeclaredCluster>,
    /// The values of each object that are not printed as the server will get them.
    pub concealed: BTreeMap<Key, ConcealedValues>,
    pub secrets: SecretDisplay,
    /// The parts of the key table that apply to each object. Its kind cannot read a declaration once that is concealed.
    pub entities: BTreeMap<Key, Vec<&'static str>>,
    /// The codes of the findings that comments allow.
    pub allowed_codes: BTreeSet<Code>,
    /// Empty unless they are printed.
    origins: SetOrigins,
}

impl RenderedSet {
    pub fn of(input: Input, secrets: SecretDisplay, has_origins: bool) -> Self {
        let Input { sources, loaded, reading } = input;
        let mut desired = loaded.desired;
        let mut concealed = BTreeMap::new();
        let mut entities = BTreeMap::new();
        for (key, declared) in &mut desired.objects {
            entities.extend(seedbed_kinds::of(key).map(|kind| (key.clone(), kind.entities(&declared.spec))));
            let values = masking::conceal(key, declared, secrets);
            if !values.is_empty() {
                concealed.insert(key.clone(), values);
            }
        }
        let origins =
            if has_origins { SetOrigins::of(&sources, reading.variables.as_ref()) } else { SetOrigins::default() };
        let allowed_codes = loaded.allowed.into_iter().map(|allowed| allowed.finding.code).collect();
        Self { desired, cluster: loaded.cluster, concealed, entities, secrets, allowed_codes, origins }
    }

    /// The number of masked values.
    pub fn masked(&self) -> usize {
        let of_objects = self.concealed.values().flat_map(BTreeMap::values).filter(|value| value.is_masked()).count();
        let of_cluster = self.cluster.iter().flat_map(|cluster| [&cluster.cluster_token, &cluster.cluster_password]);
        let is_masked = |text: &str| masking::cluster_secret(text, self.secrets) != text;
        of_objects + of_cluster.flatten().filter(|secret| is_masked(secret.reveal())).count()
    }

    pub fn concealed(&self, key: &Key, path: &str) -> Option<Concealed> {
        self.concealed.get(key)?.get(path).copied()
    }

    /// The origins of an object's values, by their paths.
    pub fn origins_of<'a>(&'a self, key: &Key) -> impl Fn(&str) -> Option<&'a ValueOrigin> + use<'a> {
        let origins = self.desired.objects.get(key).and_then(|declared| self.origins.of_object(key, declared));
        move |path| {
            let origins = origins?;
            // The text of a file may come from another file.
            let named = || origins.get(&format!("{}.from", path.strip_suffix(".content")?));
            origins.get(path).or_else(named)
        }
    }
}
