//! `seedbed export`: prints the stored state as a manifest. A plan of that manifest changes nothing.

mod passwords;
mod repository;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use serde_json::json;

use crate::session::{Session, failure};
use seedbed_api::ObjectsReply;
use seedbed_kinds::certificate::{Certificate, is_declared_only_for_lxd};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::key_table;
use seedbed_kinds::{self as kinds, Kind, Resource as _};
use seedbed_kinds::{directives, secrets};
use seedbed_manifest::{self as manifest, EmitOptions, Options, Source, emit};
use seedbed_model::{ApplyMode, ClusterState, Code, Declared, Key, Object, Phase, PlacementPolicy, printable, suggest};
use seedbed_plan::{ExportedManifest, export};
use seedbed_target_lxd::snapshot::ServerSnapshot;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;

/// The arguments of `seedbed export`.
#[derive(Args, Debug, Default)]
pub struct ExportArgs {
    /// Only these: a kind, as in storage-pool, or an object, as in storage-pool/data; without it, everything
    #[arg(value_name = "KIND[/NAME]")]
    only: Vec<String>,
    /// Only what is in this project, and the project itself
    #[arg(long, value_name = "PROJECT")]
    project: Option<String>,
    /// Include the objects of sources, which are left out otherwise because their manifests are elsewhere
    #[arg(long)]
    with_sources: bool,
    /// Include the values that may have a password, such as environment.* and URLs with one; secret keys stay out
    #[arg(long)]
    show_secrets: bool,
    /// Write a repository into this empty directory: a file for each project and kind, .seedbed.yaml, and schemas for editors
    #[arg(long, value_name = "DIR")]
    directory: Option<PathBuf>,
}

/// A selected kind or object.
struct Choice {
    kind: &'static dyn Kind,
    name: Option<String>,
}

/// Prints the manifest.
///
/// # Errors
/// A kind or an object that does not exist, or an error of the daemon.
pub async fn run(args: &ExportArgs, session: &Session) -> Result<Exit, Failure> {
    let choices = args.only.iter().map(|word| choice(word, session)).collect::<Result<Vec<_>, _>>()?;
    args.directory.as_deref().map_or(Ok(()), repository::check_empty)?;
    let reply = read_all(session).await?;
    let mut remarks = partly_defined(&reply);
    let unfinished = if session.lxd().is_some() { unfinished(&reply) } else { Vec::new() };
    let owners = owners(&reply);
    let trusted = certificates(&reply, &choices);
    let mut export = exported(reply);
    export.desired.objects.extend(trusted);
    let is_chosen = |key: &Key| choices.is_empty() || choices.iter().any(|choice| choice.names(key));
    export.desired.objects.retain(|key, _| is_chosen(key) && args.is_in_project(key));
    let mut unread = session.lxd().and_then(|lxd| lxd.with_last_read(|it| it.unread.clone())).unwrap_or_default();
    unread.retain(|list| {
        let is_in_project = args.project.as_ref().is_none_or(|project| list.project().as_str() == project);
        // The trust store is exported only on request.
        let is_meant = if choices.is_empty() {
            !list.hides(Certificate::KIND)
        } else {
            choices.iter().any(|it| list.hides(it.kind.words().kind))
        };
        is_in_project && is_meant
    });
    for choice in choices.iter().filter(|choice| !unread.iter().any(|list| list.hides(choice.kind.words().kind))) {
        if !export.desired.objects.keys().any(|key| choice.names(key)) {
            return Err(choice.nothing());
        }
    }
    let mut left_out = if args.with_sources { Vec::new() } else { leave_out(&mut export, &owners) };
    let mut is_complete = unread.is_empty();
    if let Some(lxd) = session.lxd() {
        let of_members = lxd.omitted_by_members(&|key| is_chosen(key) && args.is_in_project(key));
        is_complete &= of_members.is_empty();
        left_out.extend(of_members);
        if choices.is_empty() && args.project.is_none() {
            left_out.extend(lxd.omitted_kinds().await.map_err(failure)?);
        }
        let unnamed = lxd.finish_export(&mut export.desired).map_err(failure)?;
        let line =
            |key: &Key| format!("the {} `{}` is left out: names in manifests have no `:` or `@`", key.kind, key.name);
        left_out.extend(unnamed.iter().filter(|key| is_chosen(key)).map(line));
        remarks.extend(later_defaults(&export));
        left_out.extend(unread.iter().map(|list| format!("{list}, and are missing here")));
        left_out.extend(lxd.with_last_read(|server| unknown_fields(&export, server)).unwrap_or_default());
    }
    for key in unfinished {
        export.desired.objects.entry(key.clone()).and_modify(|it| it.policy.apply = Some(ApplyMode::Ignore));
        remarks.push((key, "its creation was not finished: remove `apply: ignore` to finish it".to_owned()));
    }
    let exit = if is_complete { Exit::Done } else { Exit::NotConverged };
    let withheld = if args.show_secrets { Vec::new() } else { passwords::leave_out(&mut export) };
    let mut frame = frame(&export, choices.is_empty() && args.project.is_none());
    for (key, remark) in remarks.into_iter().filter(|(key, _)| export.desired.objects.contains_key(key)) {
        frame.comments.entry(key).or_default().push(remark);
    }
    left_out.iter().chain(&withheld).for_each(|line| session.screen.say(line));
    if session.screen.format.is_for_programs() && args.directory.is_none() {
        session.screen.write_value(&json!(export.desired))?;
        return Ok(exit);
    }
    let heading: String = left_out.iter().map(|line| format!("# {}\n", printable(line))).collect();
    let text = heading.clone() + &emit(&export.desired, &frame);
    match &args.directory {
        Some(directory) => repository::write(directory, &export.desired, &frame, &heading, session)?,
        None => session.screen.write_exactly(&text)?,
    }
    warn_if_invalid(&text, session);
    Ok(exit)
}

/// Applying an export with placeholders would overwrite the values that they stand for.
pub(crate) async fn read_all(session: &Session) -> Result<ObjectsReply, Failure> {
    if session.may_only_plan().await {
        let text = "this certificate may only read and plan: its export would have placeholders in place of secrets";
        return Err(Failure::new(Exit::Refused, text).hint("use a certificate of the type `client`"));
    }
    session.target().read(&[]).await.map_err(failure)
}

/// The pools and networks that are Pending or Errored. A plan of their declarations would create them.
fn unfinished(reply: &ObjectsReply) -> Vec<Key> {
    let is_unfinished = |object: &&Object| matches!(object.phase, Phase::Pending | Phase::Errored);
    reply.objects.iter().filter(is_unfinished).map(|object| object.key.clone()).collect()
}

/// The volumes that are older than a default of their pool, each with a remark. No request creates a volume without it.
fn later_defaults(export: &ExportedManifest) -> Vec<(Key, String)> {
    let remark = |(key, declared): (&Key, &Declared)| {
        let pool = export.desired.objects.get(&StoragePool::key(VolumeName::of(key)?.pool))?.spec.config();
        let (own, defaults) = (declared.spec.config(), pool.keys().filter_map(|name| name.strip_prefix("volume.")));
        let absent: Vec<&str> = defaults.filter(|name| !own.contains_key(*name)).collect();
        let text = format!("where it is created again, it may get these defaults of its pool: {}", absent.join(", "));
        (!absent.is_empty()).then(|| (key.clone(), text))
    };
    export.desired.objects.iter().filter_map(remark).collect()
}

/// A message for each field of an exported object that only a newer server knows.
fn unknown_fields(export: &ExportedManifest, server: &ServerSnapshot) -> Vec<String> {
    let is_exported = |key: &&Key| [*key, &key.unlocated()].iter().any(|it| export.desired.objects.contains_key(it));
    let lines = |key: &Key| {
        let line =
            |field| format!("the field `{field}` of {key} is left out: this version of Seedbed does not know it");
        server.unknown_fields(key).into_iter().map(line).collect::<Vec<_>>()
    };
    server.objects.keys().filter(is_exported).flat_map(lines).collect()
}

/// The trust store is exported only on request: wherever the manifest is applied, its clients get access.
fn certificates(reply: &ObjectsReply, choices: &[Choice]) -> Vec<(Key, Declared)> {
    let is_chosen =
        |it: &&Object| is_declared_only_for_lxd(it.key.kind.as_str()) && choices.iter().any(|by| by.names(&it.key));
    let declared = |it: &Object| (it.key.clone(), Declared { spec: it.spec.clone(), ..Declared::default() });
    reply.objects.iter().filter(is_chosen).map(declared).collect()
}

/// Which source each object belongs to.
fn owners(reply: &ObjectsReply) -> BTreeMap<Key, String> {
    let owner = |object: &Object| Some((object.key.clone(), object.management.source.clone()?));
    // The export of a single server names volumes without their member.
    reply
        .objects
        .iter()
        .filter_map(owner)
        .flat_map(|(key, source)| [(key.unlocated(), source.clone()), (key, source)])
        .collect()
}

/// Leaves out the objects of sources, because an apply by hand would be refused. Returns messages on them.
fn leave_out(export: &mut ExportedManifest, owners: &BTreeMap<Key, String>) -> Vec<String> {
    let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
    export.desired.objects.retain(|key, _| match owners.get(key) {
        Some(source) => {
            *counts.entry(source).or_default() += 1;
            false
        }
        None => true,
    });
    let line = |(source, count): (&String, usize)| {
        format!("{} of the source {source} left out: --with-sources includes them", plural(count, "object"))
    };
    counts.into_iter().map(line).collect()
}

/// Objects that are only defined on some members (`--target`), each with a remark on where it is missing.
fn partly_defined(reply: &ObjectsReply) -> Vec<(Key, String)> {
    let members: Vec<&str> =
        reply.objects.iter().filter(|it| it.key.kind.as_str() == Key::MEMBER).map(|it| it.key.name.as_str()).collect();
    let is_partly =
        |object: &&Object| object.phase == Phase::Pending && object.placement_policy != PlacementPolicy::Record;
    let remark = |object: &Object| {
        let absent =
            members.iter().filter(|member| !object.placements.keys().any(|placed| placed.as_str() == **member));
        let absent: Vec<&str> = absent.copied().collect();
        let text = match absent.is_empty() {
            true => "only defined so far: no member has created it".to_owned(),
            false => format!("only defined so far, and not on {}: no member has created it", absent.join(", ")),
        };
        (object.key.clone(), text)
    };
    reply.objects.iter().filter(is_partly).map(remark).collect()
}

pub(crate) fn exported(reply: ObjectsReply) -> ExportedManifest {
    let ObjectsReply { revision, objects, hidden, .. } = reply;
    let objects = objects.into_iter().map(|object| (object.key.clone(), object)).collect();
    let mut export = export(&ClusterState { revision, objects });
    let hidden = hidden.into_iter().filter_map(|(key, keys)| Some((key.parse().ok()?, keys)));
    export.secrets.extend(hidden);
    for (key, names) in export.secrets.iter().filter(|(key, _)| directives::has(key, directives::SECRETS)) {
        export.desired.objects.get_mut(key).into_iter().for_each(|it| secrets::mark(&mut it.spec, names.clone()));
    }
    export
}

fn frame(export: &ExportedManifest, is_whole: bool) -> EmitOptions {
    let mut frame =
        EmitOptions { enabled: (is_whole && export.is_clustered).then_some(true), ..EmitOptions::default() };
    for (key, secrets) in &export.secrets {
        let remark = |secret: &String| format!("{secret}{}", seedbed_manifest::SECRET_LEFT_OUT);
        let remarks = secrets.iter().map(remark);
        frame.comments.insert(key.clone(), remarks.collect());
    }
    frame
}

// A client may store values that a manifest cannot have. The user should know before an apply.
fn warn_if_invalid(text: &str, session: &Session) {
    let sources = [Source::new("export", text)];
    let (loaded, dialect) = (manifest::load(&sources, &Options::default()), session.target().capabilities().dialect);
    // An LXD or Incus takes the keys that it has stored.
    let is_taken = |code: Code| dialect.leaves_out(code) || session.lxd().is_some() && code == Code::UnknownKey;
    let errors = loaded.findings.iter().filter(|finding| finding.is_error() && !is_taken(finding.code)).count();
    if errors > 0 {
        session.screen.say(&format!(
            "warning: this manifest has {}: check it with `{}`",
            plural(errors, "error"),
            suggest!("validate")
        ));
    }
}

impl ExportArgs {
    fn is_in_project(&self, key: &Key) -> bool {
        self.project.as_ref().is_none_or(|project| match kinds::project_of(key) {
            Some(of) => of.as_str() == project,
            None => {
                let has_projects = kinds::of(key).is_some_and(|kind| kind.scope() != kinds::Scope::Cluster);
                has_projects && key.project.as_str() == project
            }
        })
    }
}

impl Choice {
    fn names(&self, key: &Key) -> bool {
        key.kind.as_str() == self.kind.words().kind && self.name.as_ref().is_none_or(|name| key.name == *name)
    }

    fn nothing(&self) -> Failure {
        let spoken = self.kind.words().spoken;
        let text = match &self.name {
            Some(name) => format!("there is no {spoken} `{name}`"),
            None => format!("there is no {spoken}"),
        };
        Failure::new(Exit::Failed, text).hint(format!("list all objects: {}", suggest!("status")))
    }
}

fn choice(word: &str, session: &Session) -> Result<Choice, Failure> {
    let (kind, name) = match word.split_once('/') {
        Some((kind, name)) => (kind, Some(name.to_owned()).filter(|name| !name.is_empty())),
        None => (word, None),
    };
    let is_exported = |kind: &&dyn Kind| match kind.handling().export {
        kinds::Export::Never => session.lxd().is_some() && is_declared_only_for_lxd(kind.words().kind),
        kinds::Export::Always | kinds::Export::Clustered => !kind.words().section.is_empty(),
    };
    let all: Vec<&'static dyn Kind> = kinds::all().iter().copied().filter(is_exported).collect();
    let is_meant = |candidate: &&&'static dyn Kind| {
        let words = candidate.words();
        [words.kind, words.section, words.collection, words.noun].contains(&kind)
    };
    if let Some(found) = all.iter().find(is_meant) {
        return Ok(Choice { kind: *found, name });
    }
    let names: Vec<&str> = all.iter().map(|kind| kind.words().kind).collect();
    let failure = Failure::usage(format!("there is no kind `{kind}`"));
    Err(match key_table::nearest(kind, names.iter().copied()) {
        Some(near) => failure.hint(format!("did you mean `{near}`?")),
        None => failure.hint(format!("kinds: {}", names.join(", "))),
    })
}
