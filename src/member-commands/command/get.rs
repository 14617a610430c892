//! `seedbed get KIND [NAME]`: lists the objects of any kind, or shows one.

use clap::Args;

use super::config::{self, TargetArgs};
use super::noun::{self, Named, ScopeArgs};
use super::{cluster, cluster_group, hold, image, trust, webhook};
use crate::apply::saved;
use crate::instance::InProject;
use crate::session::Session;
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_kinds::hold::Hold;
use seedbed_kinds::image::Image;
use seedbed_kinds::member::Members;
use seedbed_kinds::server::ServerKind;
use seedbed_kinds::tables::key_table;
use seedbed_kinds::token::Token;
use seedbed_kinds::webhook::Webhook;
use seedbed_kinds::{Kind, Resource as _};
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed get`.
#[derive(Args, Debug)]
pub struct GetArgs {
    /// A kind, as in storage-pool, storage, storage_pools
    kind: String,
    /// One object; without it, all of them
    name: Option<String>,
    #[command(flatten)]
    place: ScopeArgs,
}

/// Kinds that have a command of their own instead of a noun, with their names.
const OTHERS: [(Other, &[&str]); 9] = [
    (Other::Member, &[Members::KIND, "members", "cluster-member"]),
    (Other::Group, &[ClusterGroup::KIND, ClusterGroup::WORDS.section, "groups"]),
    (Other::Token, &[Token::KIND, "tokens"]),
    (Other::Certificate, &[Certificate::KIND, "certificates", "trust"]),
    (Other::Server, &[ServerKind::KIND, "server"]),
    (Other::Plan, &["plan", "plans", "saved-plan"]),
    (Other::Hold, &[Hold::KIND, "holds"]),
    (Other::Webhook, &[Webhook::KIND, "webhooks"]),
    (Other::Image, &[Image::KIND, "images"]),
];

#[derive(Clone, Copy)]
enum Other {
    Member,
    Group,
    Token,
    Certificate,
    Server,
    Plan,
    Hold,
    Webhook,
    Image,
}

/// Lists or shows.
///
/// # Errors
/// An unknown kind, or an error of the daemon.
pub async fn run(args: GetArgs, session: &Session) -> Result<Exit, Failure> {
    let GetArgs { kind: word, name, place } = args;
    let other = OTHERS.iter().find(|(_, words)| words.contains(&word.as_str())).map(|(other, _)| *other);
    match (other, name) {
        (Some(other), name) => show(other, name, &InProject { project: place.project }, session).await?,
        (None, None) => noun::list(find(&word)?, &place, session).await?,
        (None, Some(name)) => noun::show(find(&word)?, &Named { name, place }, session).await?,
    }
    Ok(Exit::Done)
}

async fn show(other: Other, name: Option<String>, place: &InProject, session: &Session) -> Result<(), Failure> {
    match (other, name) {
        (Other::Member, None) => cluster::list(session).await,
        (Other::Member, Some(name)) => cluster::show(&name, session).await,
        (Other::Group, None) => cluster_group::list(session).await,
        (Other::Group, Some(name)) => cluster_group::show(&name, session).await,
        (Other::Certificate, None) => trust::list(session).await,
        (Other::Certificate, Some(name)) => trust::show(&name, session).await,
        (Other::Server, target) => config::show(session, &TargetArgs { target }).await,
        (Other::Plan, None) => saved::list(session).await,
        (Other::Plan, Some(name)) => saved::show(&name, session).await,
        (Other::Hold, only) => hold::list(only.as_deref(), session).await,
        (Other::Webhook, None) => webhook::list(session).await,
        (Other::Webhook, Some(name)) => webhook::show(&name, session).await,
        (Other::Image, None) => image::list(place, session).await,
        (Other::Image, Some(name)) => image::show(&name, place, session).await,
        (Other::Token, None) => cluster::list_tokens(session).await,
        (Other::Token, Some(_)) => Err(Failure::usage("a token is shown once, when it is made")
            .hint(format!("list the unused tokens: {}", suggest!("get tokens")))),
    }
}

fn find(word: &str) -> Result<&'static dyn Kind, Failure> {
    let is_meant = |kind: &&dyn Kind| {
        let words = kind.words();
        [words.kind, words.section, words.collection, words.noun].contains(&word)
    };
    noun::declared().find(is_meant).ok_or_else(|| {
        let others = OTHERS.iter().map(|(_, words)| words[0]);
        let names: Vec<&str> = noun::declared().map(|kind| kind.words().kind).chain(others).collect();
        let failure = Failure::usage(format!("there is no kind `{word}`"));
        match key_table::nearest(word, names.iter().copied()) {
            Some(near) => failure.hint(format!("did you mean `{near}`?")),
            None => failure.hint(format!("kinds: {}", names.join(", "))),
        }
    })
}
