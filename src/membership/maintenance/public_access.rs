//! The review of public access after an upgrade: its report, the administrator's decision, and the loop that logs it.

use seedbed_api::ApiError;
use seedbed_api::maintenance::{PublicAccessPost, UnconfirmedAccess};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_kinds::records::maintenance::{PublicAccessReview, UnconfirmedObject};
use seedbed_kinds::server::{METRICS_AUTHENTICATION, ServerKind};
use seedbed_model::{Change, ClusterState, Expect, Key, Object};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::cluster::public_access::{read, ungranted_source};
use seedbed_service::commit::{Changes, commit_changes};
use seedbed_service::loop_context::LoopContext;
use seedbed_service::objects::records;
use seedbed_service::{Replica, ServerCore};
use seedbed_store::TopicSubscription;

/// The access that waits for a decision.
pub fn unconfirmed(replica: &Replica) -> Result<Vec<UnconfirmedAccess>, ApiError> {
    let state = read(replica)?;
    let source = state.get(&Key::server()).map(|server| ungranted_source(replica, server)).transpose()?.flatten();
    let describe = |it: &UnconfirmedObject| described(it, source.filter(|_| it.key == Key::server()));
    Ok(PublicAccessReview::of(&state).objects.iter().map(describe).collect())
}

/// `ungranted` is the source that has stored the setting without the grant.
fn described(UnconfirmedObject { key, open, .. }: &UnconfirmedObject, ungranted: Option<&str>) -> UnconfirmedAccess {
    let open = *open && ungranted.is_none();
    let (setting, what) = match *key == Key::server() {
        true => (format!("{METRICS_AUTHENTICATION}=false was set"), "the metrics"),
        false => (format!("{key} was made public"), "the image"),
    };
    let message = match open {
        true => format!("{setting} before the upgrade, and is not confirmed: anyone can read {what}"),
        false => format!("{setting} before the upgrade: reading {what} needs a certificate until that is confirmed"),
    };
    let mut remedies = vec![format!("To allow everyone: seedbed cluster upgrade --confirm-public {key}")];
    match ungranted {
        Some(name) => remedies.extend([
            format!("The source {name} declares it, and also needs root access: seedbed source set {name} --allow-raw"),
            format!("To require a certificate, remove the key from the manifests of {name}"),
        ]),
        None => remedies.push(format!("To require a certificate: seedbed cluster upgrade --make-private {key}")),
    }
    UnconfirmedAccess { key: key.clone(), open, message, remedies }
}

/// Confirms access or ends it, and returns the objects concerned.
///
/// # Errors
/// 404 for an object that is not unconfirmed; 409 for a confirmation while a member has an earlier release.
pub async fn decide(server: &ServerCore, by: &str, post: &PublicAccessPost) -> Result<Vec<Key>, ApiError> {
    let mut decided = Vec::new();
    commit_changes(server, by, || {
        let state = read(&server.replica)?;
        let mut review = PublicAccessReview::of(&state);
        let chosen = review.objects.extract_if(.., |it| post.keys.is_empty() || post.keys.contains(&it.key));
        decided = chosen.map(|it| it.key).collect();
        if let Some(key) = post.keys.iter().find(|key| !decided.contains(*key)) {
            return Err(ApiError::not_found(format!(
                "{key} does not wait for a confirmation; seedbed status prints the full keys of those that do"
            )));
        }
        let earlier: Vec<&str> = PublicAccessReview::earlier_members(&state).map(|it| it.key.name.as_str()).collect();
        if post.public && !earlier.is_empty() {
            let names = earlier.join(", ");
            return Err(ApiError::conflict(format!(
                "upgrade {names} before you confirm public access; see seedbed cluster upgrade"
            )));
        }
        let (mut expect, mut changes) = storing(&review, &state)?;
        for object in decided.iter().filter(|_| !post.public).filter_map(|key| state.get(key)) {
            expect.push(records::unchanged(object));
            changes.push(made_private(object));
        }
        Ok((expect, changes))
    })
    .await?;
    Ok(decided)
}

fn made_private(object: &Object) -> Change {
    let mut spec = object.spec.clone();
    if object.key == Key::server() {
        let mut config = spec.config();
        config.remove(METRICS_AUTHENTICATION);
        spec.set_config(&config);
    } else {
        spec.0.insert("public".to_owned(), false.into());
    }
    records::revised(object, spec, object.member_configs())
}

/// The changes that bring the stored review up to date.
pub fn refreshed(replica: &Replica) -> Result<Changes, ApiError> {
    let state = read(replica)?;
    storing(&PublicAccessReview::of(&state), &state)
}

fn storing(review: &PublicAccessReview, state: &ClusterState) -> Result<Changes, ApiError> {
    if *review == PublicAccessReview::stored(state) {
        return Ok(Changes::default());
    }
    let key = PublicAccessReview::key();
    let expect = Expect::at(key.clone(), state.get(&key).map(Object::version));
    let change = if review.objects.is_empty() {
        Change::Forget { key }
    } else {
        records::record(key, records::spec_of(review)?)
    };
    Ok((vec![expect], vec![change]))
}

/// Logs unconfirmed access, and drops objects from the review that are no longer public.
pub struct PublicAccessLoop {
    context: LoopContext,
    logged: Vec<UnconfirmedAccess>,
}

impl PublicAccessLoop {
    pub fn new(context: LoopContext) -> Self {
        Self { context, logged: Vec::new() }
    }
}

impl BackgroundLoop for PublicAccessLoop {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("public-access") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let server = &self.context.server;
        let state = read(&server.replica)?;
        if state.get(&PublicAccessReview::key()).is_none()
            && PublicAccessReview::earlier_members(&state).next().is_none()
        {
            return Ok(NextRound::Never);
        }
        let now = unconfirmed(&server.replica)?;
        for new in now.iter().filter(|it| !self.logged.contains(it)) {
            tracing::warn!("{}. {}", new.message, new.remedies.join(". "));
        }
        self.logged = now;
        if PublicAccessReview::of(&state) != PublicAccessReview::stored(&state) {
            commit_changes(server, "daemon", || refreshed(&server.replica)).await?;
        }
        Ok(NextRound::OnChange)
    }

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&[PublicAccessReview::KIND, Image::KIND, ServerKind::KIND, Key::MEMBER]))
    }
}
