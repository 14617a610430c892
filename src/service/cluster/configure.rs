//! Changes of the server configuration: shared keys for all members, own keys for one.

use super::listen::{CLUSTER_ADDRESS, HTTPS_ADDRESS, MovedPorts, check_listen_address, listen_keys};
use crate::access::caller::Caller;
use crate::access::key_derivation::Requester;
use crate::commit::{Consistency, Decide, Decision, ciphertext_check, commit, entry};
use crate::error::store_failed;
use crate::objects::records;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_kinds as kinds;
use seedbed_kinds::secrets::placeholder::{DUMPED, is_placeholder};
use seedbed_kinds::tables::key_table;
use seedbed_manifest::SecretReference;
use seedbed_model::{CollectMap as _, Config, Finding, Key, MemberName, Object, Secret, ciphertext};

/// A change of a member's whole configuration, as a function of the present one.
pub type ConfigEdit<'a> = &'a (dyn Fn(&Config) -> Result<Config, ApiError> + Send + Sync);

/// Replaces the configuration as `member` sees it by what `edit` makes of it.
///
/// # Errors
/// What is wrong with the new one, in LXD's words; 404 when there is no such member.
pub async fn set(
    server: &ServerCore,
    caller: &Caller,
    member: &MemberName,
    edit: ConfigEdit<'_>,
) -> Result<(), ApiError> {
    let mut change = ConfigChange { server, caller, member, edit, ports: None };
    let outcome = commit(server, Consistency::Linearizable, &mut change).await.map(drop);
    MovedPorts::finish(change.ports, outcome).await
}

struct ConfigChange<'a> {
    server: &'a ServerCore,
    caller: &'a Caller,
    member: &'a MemberName,
    edit: ConfigEdit<'a>,
    /// The ports that were opened for the new addresses of this member.
    ports: Option<MovedPorts<'a>>,
}

impl Decide for ConfigChange<'_> {
    type Output = ();

    async fn decide(&mut self) -> Result<Decision<()>, ApiError> {
        let Self { server, caller, member, edit, .. } = *self;
        let found = server.replica.store().get(&Key::server()).map_err(store_failed)?;
        let object = found.ok_or_else(|| ApiError::unavailable("this member is still starting"))?;
        let own = own_config(&object, member);
        let (shared, new_own) = match edited(server, member, &object, edit).await {
            Ok(Some(new)) => new,
            Ok(None) => return Ok(Decision::Answer(Ok(()))),
            Err(refusal) => return Ok(Decision::Answer(Err(refusal))),
        };
        if listen_keys(&new_own) != listen_keys(&own) && *member == server.replica.node().name {
            self.listen(own, &new_own).await?;
        }
        let mut spec = object.spec.clone();
        spec.set_config(&shared);
        let mut placements = object.member_configs();
        placements.insert(member.clone(), new_own);
        let changes = (vec![records::unchanged(&object)], vec![records::revised(&object, spec, placements)]);
        Ok(Decision::Write(entry(&server.replica, &caller.audit(), changes), ()))
    }
}

impl ConfigChange<'_> {
    async fn listen(&mut self, own: Config, new_own: &Config) -> Result<(), ApiError> {
        match &self.ports {
            Some(moved) => moved.change(new_own).await?,
            None => self.ports = Some(MovedPorts::open(self.server, own, new_own).await?),
        }
        Ok(())
    }
}

fn own_config(object: &Object, member: &MemberName) -> Config {
    object.placements.get(member).map(|placement| placement.config.clone()).unwrap_or_default()
}

/// The shared keys and the member's own after the edit; `None` when it changes nothing.
async fn edited(
    server: &ServerCore,
    member: &MemberName,
    object: &Object,
    edit: ConfigEdit<'_>,
) -> Result<Option<(Config, Config)>, ApiError> {
    server.replica.member(member)?;
    let own = own_config(object, member);
    let new = edit(&object.spec.config().overlaid(&own))?;
    let (new_own, shared): (Vec<_>, Vec<_>) = new.0.into_iter().partition(|(key, _)| kinds::server::is_local(key));
    let (new_own, mut shared): (Config, Config) = (new_own.into_iter().collect(), shared.into_iter().collect());
    hide_password(server, &mut shared, object).await?;
    check(object, member, &shared, &new_own)?;
    if shared == object.spec.config() && new_own == own {
        return Ok(None);
    }
    check_cluster_address(server, &own, &new_own)?;
    if listen_keys(&new_own) != listen_keys(&own) {
        check_listen_address(&server.replica, member, new_own.value(HTTPS_ADDRESS))?;
        if *member != server.replica.node().name {
            // Requests that change addresses are forwarded to their member. This one was not, so the member is offline.
            let text = format!("member {member} is offline: where it listens cannot be changed until it is back");
            return Err(ApiError::unavailable(text));
        }
    }
    Ok(Some((shared, new_own)))
}

/// Replaces the `true` that clients see for a secret by the stored value, and refuses every other new placeholder.
fn replace_placeholders(shared: &mut Config, stored: &Config) -> Result<(), ApiError> {
    let mut dumped = Vec::new();
    for (key, value) in shared.iter() {
        if !key_table::is_secret_key(key) || key.starts_with("user.") || stored.get(key) == Some(value) {
            continue;
        }
        if value == DUMPED {
            dumped.push(key.clone());
        } else if is_placeholder(value) {
            let text = format!("the value of {key} is a placeholder, which everybody knows: give the secret itself");
            return Err(ApiError::bad_request(text));
        }
    }
    for key in dumped {
        match stored.get(&key) {
            Some(kept) => shared.insert(key, kept.clone()),
            None => shared.remove(&key),
        };
    }
    Ok(())
}

/// Gives the secrets of the shared keys their stored form. A password becomes its hash, and the same password keeps the
/// hash that is stored.
pub async fn hide_password(server: &ServerCore, shared: &mut Config, stored: &Object) -> Result<(), ApiError> {
    replace_placeholders(shared, &stored.spec.config())?;
    let key = kinds::server::TRUST_PASSWORD;
    let Some(given) = shared.value(key).map(Secret::new) else { return Ok(()) };
    if SecretReference::parse(given.reveal()).is_some() {
        let text = "is a reference that was not resolved: the client must send the secret itself";
        return Err(ApiError::bad_request(format!("{key} {text}")));
    }
    // The entry has only the hash.
    if ciphertext::is_in(given.reveal()) {
        return Err(ciphertext_check::refusal(&stored.key, key));
    }
    let kept = stored.spec.config().value(key).map(str::to_owned);
    if kept.as_deref() == Some(given.reveal()) {
        return Ok(());
    }
    let same = match &kept {
        Some(kept) => server.passwords.fits(&given, kept, Requester::Trusted).await?,
        None => false,
    };
    let text = match kept {
        Some(kept) if same => kept,
        Some(_) | None => server.passwords.hash(&given).await?,
    };
    shared.insert(key.to_owned(), text);
    Ok(())
}

fn check(object: &Object, member: &MemberName, shared: &Config, own: &Config) -> Result<(), ApiError> {
    let kind = kinds::of(&object.key).ok_or_else(|| ApiError::failed("no configuration kind"))?;
    let mut spec = object.spec.clone();
    spec.set_config(shared);
    let members = [(member.clone(), own.clone())].into_iter().collect_map();
    let problems = kinds::check(kind, &object.key, &spec, &members, &Config::default());
    let problems = kinds::unless_held(problems, &spec, Some(&object.spec));
    let wrong: Vec<Finding> = problems
        .into_iter()
        .filter(|problem| problem.severity == seedbed_model::Severity::Error)
        .map(|problem| Finding::error(problem.code, problem.message))
        .collect();
    if wrong.is_empty() {
        return Ok(());
    }
    let text: Vec<&str> = wrong.iter().map(|finding| finding.message.as_str()).collect();
    Err(ApiError::bad_request(text.join("; ")).with_findings(wrong))
}

fn check_cluster_address(server: &ServerCore, own: &Config, new: &Config) -> Result<(), ApiError> {
    if server.replica.is_clustered()? && own.value(CLUSTER_ADDRESS) != new.value(CLUSTER_ADDRESS) {
        return Err(ApiError::bad_request("Changing cluster.https_address is currently not supported"));
    }
    Ok(())
}
