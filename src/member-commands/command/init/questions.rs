//! The questions of `seedbed init`, in the order of LXD's documentation.

use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use super::draft::{self, Draft, bridge, pool};
use super::join_questions;
use super::machine::Machine;
use super::prompt::Prompt;
use crate::session::Session;
use seedbed_kinds::tables::value::member_name_fault;
use seedbed_manifest::SecretReference;
use seedbed_model::with_port;
use seedbed_model::{Config, Secret, suggest};
use seedbed_terminal::failure::Failure;

/// Asks everything. A member of a cluster is only asked for what it may still add.
pub async fn ask(machine: &Machine, session: &Session) -> Result<Draft, Failure> {
    let (prompt, mut draft, server) = (Prompt(session.screen), Draft::default(), &machine.environment);
    if server.server_clustered {
        session
            .screen
            .say(&format!("{} is in a cluster already: what follows is for all members.", server.server_name));
    } else if prompt.yes("Would you like to use clustering?", false)? {
        draft.cluster.enabled = true;
        let fault = |name: &str| member_name_fault(name).map(str::to_owned);
        draft.cluster.server_name = prompt.text("Name of this member", &server.server_name, fault)?;
        let question = "IP address or DNS name at which the other members reach it";
        let address = prompt.text(question, &machine.address(), |address| machine.member_address_fault(address))?;
        draft.cluster.server_address = with_port(&address);
        // A server that listens on all addresses goes on doing so.
        draft.address = server.addresses.first().cloned().unwrap_or_default();
        if prompt.yes("Are you joining an existing cluster?", false)? {
            join_questions::ask(&mut draft.cluster, session).await?;
            return Ok(draft);
        }
    }
    if prompt.yes("Would you like to create a storage pool?", !machine.has_root)? {
        ask_pool(prompt, machine, &mut draft)?;
    }
    if prompt.yes("Would you like to create a network bridge?", !machine.has_nic)? {
        ask_bridge(prompt, machine, &mut draft)?;
    }
    if draft.cluster.enabled {
        draft.password = ask_password(prompt)?;
    } else if server.addresses.is_empty() && prompt.yes("Should clients reach this server over the network?", false)? {
        draft.address = with_port(&prompt.text("Address to listen on", "[::]:8443", |it| machine.listen_fault(it))?);
        draft.password = ask_password(prompt)?;
    }
    Ok(draft)
}

fn ask_pool(prompt: Prompt, machine: &Machine, draft: &mut Draft) -> Result<(), Failure> {
    let name = prompt.text("Name of the storage pool", "default", |name| {
        taken(&machine.pools, name).or_else(|| draft::fault(&pool(name, "dir", Config::default())))
    })?;
    let driver = prompt.text(&format!("Its driver ({})", machine.drivers()), "dir", |it| machine.driver_fault(it))?;
    let with = |key: &str, value: &str| {
        pool(&name, &driver, if value.is_empty() { Config::default() } else { Config::from([(key, value)]) })
    };
    let question = match driver.as_str() {
        "dir" => "Its directory (empty for one in the state directory)",
        _ => "Its disk, as a path or as in `find:size > 10GiB` (empty for a loop file)",
    };
    let source = prompt.text(question, "", |source| {
        let is_missing = source.starts_with('/') && matches!(Path::new(source).try_exists(), Ok(false));
        draft::fault(&with("source", source)).or_else(|| is_missing.then(|| format!("`{source}` does not exist")))
    })?;
    let mut chosen = with("source", &source);
    if source.is_empty() && driver != "dir" {
        let question = "Size of the loop file, as in 30GiB (empty for a size based on the free space)";
        chosen = with("size", &prompt.text(question, "", |size| draft::fault(&with("size", size)))?);
    }
    if machine.environment.server_clustered && !chosen.1.here.is_empty() {
        let own = std::mem::take(&mut chosen.1.here);
        chosen.1.members.insert(machine.environment.server_name.as_str().into(), own);
    }
    draft.add_pool(chosen, !machine.has_root);
    Ok(())
}

fn ask_bridge(prompt: Prompt, machine: &Machine, draft: &mut Draft) -> Result<(), Failure> {
    let name = prompt.text("Name of the bridge", &machine.bridge_name(), |name| {
        taken(&machine.networks, name).or_else(|| draft::fault(&bridge(name, "auto", "auto")))
    })?;
    let question = |family: &str| format!("Its {family} address (CIDR notation, auto or none)");
    let ipv4 = prompt.text(&question("IPv4"), "auto", |ipv4| draft::fault(&bridge(&name, ipv4, "auto")))?;
    let ipv6 = prompt.text(&question("IPv6"), "auto", |ipv6| draft::fault(&bridge(&name, &ipv4, ipv6)))?;
    draft.add_bridge(bridge(&name, &ipv4, &ipv6), !machine.has_nic);
    Ok(())
}

fn taken(names: &[String], name: &str) -> Option<String> {
    names.iter().any(|it| it == name).then(|| format!("`{name}` exists already"))
}

fn ask_password(prompt: Prompt) -> Result<Secret, Failure> {
    loop {
        let password = prompt.secret("Trust password to set (empty for none: tokens need none)")?;
        if SecretReference::parse(&password).is_some() {
            prompt.reject("a manifest would take this for a reference to a secret");
        } else if password.is_empty() || prompt.secret("The password again")? == password {
            return Ok(Secret::new(password));
        } else {
            prompt.reject("the two passwords differ");
        }
    }
}

/// Offers to save the manifest, and returns whether it is to be applied.
pub fn conclude(prompt: Prompt, manifest: &str) -> Result<bool, Failure> {
    let file = prompt.text("File to save this manifest in, with its secrets (empty for none)", "", |file| {
        if file.is_empty() {
            None
        } else {
            save(file, manifest).err().map(|cause| format!("cannot create `{file}`: {cause}"))
        }
    })?;
    if !file.is_empty() {
        prompt.0.say(&format!("Saved. It can be applied at any time: {}", suggest!("init --preseed {}", file).plain()));
    }
    prompt.yes("Apply it now?", true)
}

fn save(file: &str, manifest: &str) -> std::io::Result<()> {
    File::options().write(true).create_new(true).mode(0o600).open(file)?.write_all(manifest.as_bytes())
}
