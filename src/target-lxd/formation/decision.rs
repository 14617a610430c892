//! Decides which server bootstraps and which join, or why none does. A join replaces the database of its server.

use std::collections::BTreeMap;

use super::contents::{self, is_client, names};
use super::reading::FutureMember;
use super::step::{CLUSTER_KEY, FormationStep, LISTEN_KEY, TrustedClient};
use crate::extensions::some_of;
use crate::mapping::{OVN, is_own_server_key};
use crate::refusals;
use crate::snapshot::{ObjectAnswers, ServerSnapshot, is_on_all_members};
use seedbed_kinds as kinds;
use seedbed_manifest::MEMBER_REMOTE;
use seedbed_model::{
    Code, CollectMap as _, Config, Declared, Desired, Finding, Key, OrderBy as _, address_covers, is_same_address,
    is_wildcard, split_address, suggest, with_port,
};
use seedbed_target::TargetError;

/// The steps in their order, and the warnings about them.
pub fn decide(
    mut servers: Vec<FutureMember>,
    desired: &Desired,
    target: &ServerSnapshot,
) -> Result<(Vec<FormationStep>, Vec<Finding>), TargetError> {
    if let Some((offline, server)) = target.unknown.keys().next().zip(servers.first()) {
        return Err(refusals::unknown_member(offline, &format!("plan the join of {}", server.name), target));
    }
    let is_first =
        |it: &FutureMember| !target.info.is_clustered && it.snapshot.info.fingerprint == target.info.fingerprint;
    servers.order_by(|server| !is_first(server));
    let (mut steps, mut findings) = (Vec::<FormationStep>::new(), Vec::new());
    if let Some(first) = servers.first().filter(|_| !target.info.is_clustered) {
        findings.extend(of_bootstrap(first, is_first(first), desired));
    }
    for member in servers {
        if let Some(refusal) = taken(&member, &steps, target) {
            findings.push(refusal);
            continue;
        }
        let is_bootstrap = is_first(&member);
        let own = |it: &Declared| if is_bootstrap { it.of(&member.name) } else { it.own(&member.name) };
        let declared = desired.objects.get(&Key::server()).map(own).unwrap_or_default();
        let listen = listen_address(&member, &declared, is_bootstrap);
        findings.extend(of_addresses(&member, &declared, listen.as_deref()));
        let mut step = FormationStep {
            member,
            is_bootstrap,
            listen,
            member_config: BTreeMap::new(),
            zones: Vec::new(),
            client: None,
        };
        if !is_bootstrap {
            step.member_config = member_config(&step.member, desired, target);
            step.client = own_client(&step.member, target);
            if target.info.product == "incus" {
                step.zones = contents::zones(target);
            }
            for (pool, config) in &step.member_config {
                findings.extend(contents::other_pool(pool, config, &step.member));
            }
            findings.extend(of_join(&step, desired, target));
        }
        steps.push(step);
    }
    let (errors, warnings): (Vec<Finding>, Vec<Finding>) = findings.into_iter().partition(Finding::is_error);
    if errors.is_empty() { Ok((steps, warnings)) } else { Err(TargetError::barred(errors)) }
}

/// A member without a remote may have the cluster already, and a bootstrap would make a second one.
fn of_bootstrap(first: &FutureMember, is_target: bool, desired: &Desired) -> Option<Finding> {
    let mut members = desired.objects.iter().filter(|(key, _)| key.kind.as_str() == Key::MEMBER);
    if let Some((key, declared)) = members.find(|(_, it)| !it.spec.0.contains_key(MEMBER_REMOTE)) {
        let text = format!("{key} has no `remote`, which every member of a new cluster needs");
        let help = "add it, or name a member of the existing cluster with --remote";
        return Some(Code::CannotJoin.error(text).at(declared.at.clone()).helping(help));
    }
    let finding = Code::CannotJoin.error("the server of --remote is standalone, and is not the `remote` of any member");
    (!is_target)
        .then(|| finding.at(first.at.clone()).helping(format!("name the first member: --remote {}", first.remote)))
}

/// The refusal of a server or an address that belongs to another member.
fn taken(member: &FutureMember, earlier: &[FormationStep], target: &ServerSnapshot) -> Option<Finding> {
    let info = &member.snapshot.info;
    if info.is_clustered {
        let (which, help) = match info.fingerprint == target.info.fingerprint {
            true => (
                "this",
                format!("keep its name, or: {} cluster rename {} {}", info.client_program(), info.name, member.name),
            ),
            false => ("another", format!("if the manifest is for that cluster: --remote {}", member.remote)),
        };
        return Some(member.refusal(&format!("it is the member {} of {which} cluster", info.name)).helping(help));
    }
    if let Some(other) = earlier.iter().find(|it| it.member.snapshot.info.fingerprint == info.fingerprint) {
        let why = format!("it has the same certificate as the remote of {}", other.member.name);
        return Some(member.refusal(&why).helping("name another server; a cloned machine needs a new server.crt"));
    }
    let has_address = |it: &ObjectAnswers| {
        it.shared["url"]
            .as_str()
            .is_some_and(|url| is_same_address(url.trim_start_matches("https://"), &member.address))
    };
    let (other, _) = target.objects.iter().find(|(key, it)| key.kind.as_str() == Key::MEMBER && has_address(it))?;
    Some(member.refusal(&format!("{other} has the address {}", member.address)).helping("give it another `address`"))
}

/// The declared address is set first: a member that moves it later closes its port for the other members too.
/// A joining server that listens on all addresses takes that wildcard for its address in the cluster, and then refuses it.
fn listen_address(member: &FutureMember, declared: &Config, is_bootstrap: bool) -> Option<String> {
    let works = |listen: &&str| {
        let is_everywhere = split_address(listen).is_some_and(|(host, _)| is_wildcard(host));
        is_bootstrap || !(is_everywhere && address_covers(&with_port(listen), &member.address))
    };
    let stored = member.value(LISTEN_KEY);
    let chosen = declared.value(LISTEN_KEY).or(stored).filter(works).unwrap_or(&member.address);
    stored.is_none_or(|stored| !is_same_address(stored, chosen)).then(|| chosen.to_owned())
}

/// An address that is set changes only to a declared one. The rest of the apply sets that, also after an interruption.
fn of_addresses(member: &FutureMember, declared: &Config, listen: Option<&str>) -> Option<Finding> {
    let mut given = member.value(CLUSTER_KEY).into_iter().chain(declared.value(CLUSTER_KEY));
    if let Some(other) = given.find(|it| !is_same_address(it, &member.address)) {
        let why = format!("its `{CLUSTER_KEY}` is {other}, and its `address` is {}", member.address);
        return Some(member.refusal(&why).helping("make them equal, or unset the key"));
    }
    let (stored, listen) = member.value(LISTEN_KEY).zip(listen)?;
    let refusal =
        member.refusal(&format!("it listens on `{stored}`, and has to listen on `{listen}` to become a member"));
    if declared.value(LISTEN_KEY).is_none() {
        return Some(refusal.helping(format!(
            "give the member `config: {{{LISTEN_KEY}: \"{stored}\"}}`: the apply then changes the address for the join, and restores it"
        )));
    }
    let answers = |address: &str| is_same_address(address, listen) || address_covers(&with_port(listen), address);
    let stays_reachable = member.client.first_pin().is_none_or(|(address, _)| answers(address))
        || member.reached_at.iter().any(|it| answers(&it.to_string()));
    (!stays_reachable).then(|| refusal.helping(format!("name a remote with the address {listen}, or a socket")))
}

/// The entry by which a server trusts the client of its remote, unless the cluster has it.
fn own_client(member: &FutureMember, target: &ServerSnapshot) -> Option<TrustedClient> {
    let key = member.snapshot.own_certificate.as_ref().filter(|key| !target.objects.contains_key(*key))?;
    let entry = &member.snapshot.objects.get(key)?.shared;
    let text = |field: &str| Some(entry[field].as_str()?.to_owned());
    Some(TrustedClient { fingerprint: key.name.clone(), name: text("name")?, certificate: text("certificate")? })
}

fn member_config(member: &FutureMember, desired: &Desired, target: &ServerSnapshot) -> BTreeMap<Key, Config> {
    let is_created = |(key, it): &(&Key, &ObjectAnswers)| {
        is_on_all_members(key) && **key != Key::server() && it.shared["status"] != "Pending"
    };
    let own = |key: &Key| {
        let mut config = desired.objects.get(key).map(|it| it.own(&member.name)).unwrap_or_default();
        config.0.retain(|_, value| !value.is_empty());
        (key.clone(), config)
    };
    target.objects.iter().filter(is_created).map(|(key, _)| own(key)).collect_map()
}

fn of_join(
    FormationStep { member, member_config, .. }: &FormationStep,
    desired: &Desired,
    target: &ServerSnapshot,
) -> Vec<Finding> {
    let mut findings: Vec<Finding> =
        contents::refusal(member, target).into_iter().chain(lost_settings(member, target)).collect();
    for finding in refusals::impossible(desired, &member.snapshot) {
        findings.push(Finding { message: member.refusal(&finding.message).message, ..finding });
    }
    for (key, answers) in target.objects.iter().filter(|(key, _)| member_config.contains_key(*key)) {
        if answers.shared["status"] == "Errored" {
            let help = format!("repair it first: {}", suggest!("apply PATH --only {}", key));
            findings.push(member.refusal(&format!("{key} is Errored")).helping(help));
        } else if !desired.declares(key) && answers.shared["type"] != OVN {
            let text = format!("{key} is not declared, so {} creates it without keys of its own", member.name);
            findings.push(Code::JoinEffect.warning(text).at(member.at.clone()));
        }
    }
    findings
}

fn lost_settings(member: &FutureMember, target: &ServerSnapshot) -> Option<Finding> {
    let is_shared = |name: &&String| {
        !name.starts_with("volatile.")
            && !is_own_server_key(name)
            && !kinds::is_member_specific(Key::server().kind.as_str(), &["server"], name)
    };
    let keys = names(member.config()).filter(is_shared).map(|name| format!("`{name}`"));
    let is_lost = |(key, _): &(&Key, &ObjectAnswers)| {
        is_client(key) && !target.objects.contains_key(*key) && member.snapshot.own_certificate.as_ref() != Some(*key)
    };
    let clients = member.snapshot.objects.iter().filter(is_lost);
    let clients = clients.map(|(_, it)| format!("the client `{}`", it.shared["name"].as_str().unwrap_or_default()));
    let lost = some_of(keys.chain(clients).collect())?;
    let text = format!("{} gets the configuration and the trust store of the cluster, and loses {lost}", member.name);
    Some(
        Code::JoinEffect
            .warning(text)
            .at(member.at.clone())
            .helping("declare what is to stay under `config` and `certificates`"),
    )
}
