//! `validate --against`: compares a manifest with a running server, without changing anything there.

mod lxd;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use serde::Deserialize;

use crate::remote::{RemoteArgs, address_of};
use crate::session::{self, Session, socket};
use seedbed_api::{ObjectsReply, PlanRequest};
use seedbed_client::{Client, ClientError};
use seedbed_manifest::locate;
use seedbed_model::{Code, Finding, Key, Object, OrderBy as _, Severity, SyncPolicy};
use seedbed_target::{Capability, SecretsInPlan, Target};
use seedbed_target::{RefusalKind, TargetError, TargetErrorKind};
use seedbed_target_lxd::extensions::{extensions_of_members, lacking};
use seedbed_target_lxd::info::Info;
use seedbed_target_lxd::product;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{Input, plural};

/// Time limit for an answer of the cluster.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The server to compare with.
#[derive(Args, Debug, Default)]
pub struct Against {
    /// Also compare with a running cluster, LXD or Incus: the state directory or socket of a daemon, or
    /// https://HOST:PORT with --cluster-cert; without --client-cert, LXD and Incus show only their extensions
    #[arg(long, value_name = "DIR|URL")]
    against: Option<String>,
}

impl Against {
    /// The server of `--against`, or else that of `--remote`.
    pub fn place<'a>(&'a self, session: &'a Session) -> Option<&'a str> {
        self.against.as_deref().or(session.remote.remote_url.as_deref())
    }

    /// Adds the findings of the comparison. Does nothing without a server. `is_managed` says whether Seedbed applies the
    /// manifests to an LXD or Incus, and not its `init --preseed`.
    ///
    /// # Errors
    /// When the cluster cannot be queried: with an exit code of its own, because the manifest may be right or wrong.
    pub async fn check(&self, input: &mut Input, is_managed: bool, session: &Session) -> Result<(), Failure> {
        let Some(place) = self.place(session) else { return Ok(()) };
        if self.against.is_none() && session.can(Capability::DecidesKeys) {
            return check_with_target(place, input, session).await;
        }
        let client = if self.against.is_some() { connect(place, &session.remote)? } else { session.client.clone() };
        let client = client.with_timeout(TIMEOUT);
        let info = Info::query(&client, None).await.map_err(|error| not_compared(place, error))?;
        let is_ours = info.is_seedbed(&client).await;
        if !is_ours && !info.is_trusted && session.remote.has_identity() {
            return Err(untrusted(place));
        }
        let compared = if is_ours {
            query_seedbed(&client, &info, input).await
        } else if let Some(product) = product::of(&info).filter(|_| is_managed) {
            if info.is_trusted
                && let Some(there) = session.for_plans_on(&client, &info)
            {
                return check_with_target(place, input, &there).await;
            }
            lxd::query_untrusted(&client, &info, product, input).await
        } else {
            lxd::query(&client, &info, input).await
        };
        compared.map_err(|error| not_compared(place, error))?.report(place, input, session);
        Ok(())
    }
}

impl Comparison {
    fn report(mut self, place: &str, input: &mut Input, session: &Session) {
        let what_next = if self.is_whole { "" } else { "; the plan is checked when the errors are fixed" };
        session.screen.say(&format!("compared with {place}: {}{what_next}", self.server));
        locate(&mut self.findings, &input.sources);
        input.loaded.findings.extend(self.findings);
    }
}

async fn check_with_target(place: &str, input: &mut Input, session: &Session) -> Result<(), Failure> {
    session.adapt(input);
    let comparison = query_target(session.target(), input).await.map_err(|error| not_compared(place, error))?;
    comparison.report(place, input, session);
    Ok(())
}

/// Plans the manifests on an LXD or Incus, as `apply --remote` would.
async fn query_target(target: &dyn Target, input: &mut Input) -> Result<Comparison, TargetError> {
    let is_whole = input.loaded.is_usable();
    if is_whole {
        // Whose the objects are is no fault of the files.
        let sync_policy = SyncPolicy { take_over: true, ..SyncPolicy::default() };
        let desired = std::mem::take(&mut input.loaded.desired);
        let request = PlanRequest { desired, sync_policy, whole: true, ..PlanRequest::default() };
        let plan = target.plan(request, SecretsInPlan::Masked).await?;
        merge_findings(input, [plan.barred, plan.notes].concat());
    }
    input.loaded.counts.valid = product::valid(input.loaded.counts.objects, &input.loaded.findings);
    Ok(Comparison { server: target.name(), is_whole, findings: Vec::new() })
}

fn connect(place: &str, remote: &RemoteArgs) -> Result<Client, Failure> {
    if address_of(place).is_some() {
        return remote.client(place);
    }
    let path = Path::new(place);
    if place.contains("://") || place.contains(':') && !path.exists() {
        return Err(no_place(place));
    }
    Ok(Client::foreign_unix(if path.is_dir() { socket(path) } else { path.to_owned() }))
}

// A user with a certificate expects a full comparison: half of it would look like a good result.
fn untrusted(place: &str) -> Failure {
    Failure::new(Exit::Refused, format!("{place} does not trust the certificate of --client-cert"))
        .untouched(nothing_compared(place))
        .hint("add it there: `incus config trust add-certificate FILE`, or `lxc config trust add FILE`")
        .hint("without --client-cert, only the extensions of LXD and Incus are compared")
}

fn no_place(place: &str) -> Failure {
    Failure::usage(format!("`{place}` is neither a directory, nor a socket, nor https://HOST:PORT"))
        .hint("Seedbed, LXD and Incus support only https, on port 8443 by default")
}

/// The part of a plan that counts here.
#[derive(Deserialize)]
struct Noted {
    #[serde(default)]
    notes: Vec<Finding>,
}

/// The result of a comparison.
struct Comparison {
    /// The server and its size, for people.
    server: String,
    /// Whether the plan could be compared, too.
    is_whole: bool,
    findings: Vec<Finding>,
}

async fn query_seedbed(client: &Client, info: &Info, input: &mut Input) -> Result<Comparison, ClientError> {
    let reply = client.objects(&[]).await?;
    let members: Vec<(String, String)> = members(&reply)
        .map(|member| (member.key.name.clone(), member.spec.text("extensions_digest").to_owned()))
        .collect();
    let server = format!("{}, revision {}", plural(members.len(), "member"), reply.revision);
    let mut findings = other_versions(&reply);
    let is_whole = input.loaded.is_usable();
    if is_whole {
        let (known, unanswered) = extensions_of_members(client, info, &members).await;
        findings.extend(lacking(&input.loaded.desired, &known, Severity::Warning));
        findings.extend(unanswered.iter().map(|name| unknown_extensions(name)));
        // Taken, not cloned: it may be large, and is not used afterwards.
        let desired = std::mem::take(&mut input.loaded.desired);
        let request = PlanRequest { desired, merge: false, ..PlanRequest::default() };
        let planned = match client.plan::<Noted>(&request).await {
            Ok(plan) => plan.notes,
            Err(ClientError::Api { findings, .. }) if !findings.is_empty() => findings,
            Err(error) => return Err(error),
        };
        merge_findings(input, planned);
    }
    Ok(Comparison { server, is_whole, findings })
}

fn members(reply: &ObjectsReply) -> impl Iterator<Item = &Object> {
    reply.objects.iter().filter(|object| object.key.kind.as_str() == Key::MEMBER)
}

fn unknown_extensions(name: &str) -> Finding {
    let text =
        format!("{name} has other API extensions than the rest and does not answer: its supported keys are unknown");
    Finding { severity: Severity::Note, ..Code::OtherVersion.warning(text) }
        .helping(format!("validate again when {name} answers"))
}

fn not_compared(place: &str, error: impl Into<TargetError>) -> Failure {
    let error = error.into();
    let exit = match error.kind {
        TargetErrorKind::Refused(RefusalKind::Denied) => Exit::Refused,
        _ => Exit::NotConverged,
    };
    let mut failure = session::failure(error).exiting(exit);
    failure.message = format!("cannot query the cluster: {}", failure.message);
    failure.untouched(nothing_compared(place))
}

fn nothing_compared(place: &str) -> String {
    format!("Nothing was compared with {place}: whether the manifest fits it is unknown.")
}

// The cluster knows all objects, so its findings replace those on undeclared references.
fn merge_findings(input: &mut Input, compared: Vec<Finding>) {
    let loaded = &mut input.loaded;
    // The keys of the server name volumes too, which no plan checks.
    let is_name = |finding: &Finding| {
        Code::is_any(&finding.code, &Code::UNDECLARED) && subject(finding).is_some_and(|(_, at)| at != "/config")
    };
    let mut compared = without_echoes(compared);
    locate(&mut compared, &input.sources);
    let n_refused =
        compared.iter().filter(|finding| finding.is_error()).filter_map(subject).collect::<BTreeSet<_>>().len();
    let mut findings: Vec<Finding> = loaded.findings.drain(..).filter(|it| !is_name(it)).chain(compared).collect();
    findings.order_by(|finding| finding.place.as_ref().map(|place| (place.file.clone(), place.start)));
    loaded.findings = findings;
    loaded.counts.valid = loaded.counts.valid.saturating_sub(n_refused);
}

// If an object needs another driver or type, its stored keys are refused too. These errors only follow from the first.
fn without_echoes(findings: Vec<Finding>) -> Vec<Finding> {
    let recreated = findings
        .iter()
        .filter(|finding| Code::is_any(&finding.code, &[Code::ImmutableInPool, Code::ImmutableInNetwork]));
    let recreated: BTreeSet<_> = recreated.filter_map(subject).collect();
    let is_echo = |finding: &Finding| {
        finding.code == Code::UnknownKey && subject(finding).is_some_and(|it| recreated.contains(&it))
    };
    findings.iter().filter(|finding| !is_echo(finding)).cloned().collect()
}

/// The object of a finding: its file, and the pointer of its entry in a section.
fn subject(finding: &Finding) -> Option<(&str, &str)> {
    let (file, pointer) = product::at(finding)?;
    let is_list = pointer.split('/').nth(2).is_some_and(|step| step.parse::<usize>().is_ok());
    let end = pointer.match_indices('/').nth(if is_list { 2 } else { 1 }).map_or(pointer.len(), |(at, _)| at);
    Some((file, &pointer[..end]))
}

// Members of another version may know other keys than the rules of this program.
fn other_versions(reply: &ObjectsReply) -> Vec<Finding> {
    let own = env!("CARGO_PKG_VERSION");
    let others = members(reply).filter(|object| !["", own].contains(&object.spec.text("version")));
    let note = |object: &Object| {
        let (name, version) = (&object.key.name, object.spec.text("version"));
        let text = format!("{name} runs version {version}, these rules are of version {own}: it may know other keys");
        Finding { severity: Severity::Note, ..Code::OtherVersion.warning(text) }
            .helping(format!("validate with the seedbed of {name} too"))
    };
    others.map(note).collect()
}
