//! The questions of a machine that joins. The preflight check tests the answers against the cluster.

use std::time::Duration;

use tokio::time::timeout;

use super::prompt::Prompt;
use crate::session::{Session, failure};
use seedbed_api::joining::{JoinPreflight, PREFLIGHT};
use seedbed_api::{ClusterSection, InitRequest, JoinToken, MemberConfigKey};
use seedbed_client::{ClientError, fetch_certificate, fingerprint};
use seedbed_kinds::tables::value::{address_fault, member_name_fault};
use seedbed_kinds::token::{admits, is_pattern};
use seedbed_model::{Code, Secret, with_port};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const REACH_LIMIT: Duration = Duration::from_secs(10);

/// Asks which cluster to join, for the right to do so, and for the keys of this member.
pub async fn ask(section: &mut ClusterSection, session: &Session) -> Result<(), Failure> {
    let prompt = Prompt(session.screen);
    ask_cluster(prompt, section).await?;
    loop {
        if section.cluster_token.is_empty() && section.cluster_password.is_empty() {
            section.cluster_password = Secret::new(prompt.secret("Trust password of the cluster")?);
            continue;
        }
        match check(section, session).await {
            Ok(checked) => return passed(ask_keys(section, checked, session).await?),
            Err(ClientError::Api { status: 403, message, .. }) => {
                prompt.reject(&message);
                section.cluster_password = Secret::default();
                if !std::mem::take(&mut section.cluster_token).is_empty() {
                    ask_cluster(prompt, section).await?;
                }
            }
            Err(ClientError::Api { message, findings, .. })
                if findings.iter().any(|it| it.code == Code::MemberNameTaken) =>
            {
                prompt.reject(&message);
                section.server_name = ask_name(prompt, "*")?;
            }
            Err(error) => return Err(failure(error)),
        }
    }
}

async fn ask_cluster(prompt: Prompt, section: &mut ClusterSection) -> Result<(), Failure> {
    loop {
        let answer = prompt.text("Address of a member of the cluster, or a join token", "", cluster_fault)?;
        if let Some(token) = JoinToken::decode(&answer) {
            if !admits(&token.server_name, &section.server_name) {
                prompt
                    .reject(&format!("the token was made for {}, not for {}", token.server_name, section.server_name));
                section.server_name = ask_name(prompt, &token.server_name)?;
            }
            section.cluster_token = Secret::new(answer);
            return Ok(());
        }
        let address = with_port(&answer);
        let fetched = timeout(REACH_LIMIT, fetch_certificate(&address)).await;
        match fetched {
            Ok(Ok(certificate)) => {
                confirm_fingerprint(prompt, &certificate)?;
                (section.cluster_address, section.cluster_certificate) = (address, certificate);
                return Ok(());
            }
            Ok(Err(error)) => prompt.reject(&error.to_string()),
            Err(_) => prompt.reject(&format!("{address} does not answer")),
        }
    }
}

fn cluster_fault(answer: &str) -> Option<String> {
    // This is `{"` in base64. A part of a token must not go to a name server.
    if answer.starts_with("eyJ") {
        return JoinToken::decode(answer).is_none().then(|| "the join token is incomplete".to_owned());
    }
    address_fault(answer).map(str::to_owned)
}

fn ask_name(prompt: Prompt, made_for: &str) -> Result<String, Failure> {
    prompt.text("Name of this member", if is_pattern(made_for) { "" } else { made_for }, |name| {
        let other = (!admits(made_for, name)).then(|| format!("the token was made for {made_for}"));
        member_name_fault(name).map(str::to_owned).or(other)
    })
}

fn confirm_fingerprint(prompt: Prompt, certificate: &str) -> Result<(), Failure> {
    let shown = fingerprint(certificate).map_err(failure)?;
    prompt.0.print_talk(&format!("Fingerprint of the cluster: {shown}\n"));
    if prompt.yes("Does `seedbed cluster fingerprint` print the same on a member?", false)? {
        return Ok(());
    }
    Err(Failure::new(Exit::Refused, "the fingerprint was not confirmed").untouched("Nothing was sent to that server."))
}

/// Asks for the keys that other members have and no rule gives to this one. Returns the check with all answers.
pub async fn ask_keys(
    section: &mut ClusterSection,
    mut checked: JoinPreflight,
    session: &Session,
) -> Result<JoinPreflight, Failure> {
    let prompt = Prompt(session.screen);
    for open in checked.open_keys.clone() {
        let question = format!("{} (another member has {}; empty for none)", open.description, open.value);
        loop {
            let value = prompt.text(&question, "", |_| None)?;
            if value.is_empty() {
                break;
            }
            section.member_config.push(MemberConfigKey { value, ..open.clone() });
            let now = check(section, session).await.map_err(failure)?;
            let Some(new) = now.findings.iter().find(|finding| !checked.findings.contains(finding)) else {
                checked = now;
                break;
            };
            prompt.reject(&new.message);
            section.member_config.pop();
        }
    }
    Ok(checked)
}

/// Runs the preflight check of a join.
pub async fn check(section: &ClusterSection, session: &Session) -> Result<JoinPreflight, ClientError> {
    session.client.post(PREFLIGHT, &InitRequest { cluster: Some(section.clone()), ..InitRequest::default() }).await
}

/// Fails with all that prevents the join.
pub fn passed(checked: JoinPreflight) -> Result<(), Failure> {
    if checked.findings.is_empty() {
        return Ok(());
    }
    let message = "this member cannot join: the preflight check has failed".to_owned();
    Err(failure(ClientError::Api { status: 400, message, findings: checked.findings })
        .untouched("Nothing was changed, here or there.")
        .hint("provide what is missing, or give other keys: seedbed cluster join TOKEN --set KIND/NAME:KEY=VALUE"))
}
