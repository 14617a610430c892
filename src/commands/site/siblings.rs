//! Keeps one site from deleting data whose declaration has moved to another site of the same server.

use std::collections::BTreeSet;

use crate::session::Session;
use seedbed_api::ObjectsReply;
use seedbed_gitops::site::{LocalSitesParser, SiteRoot, SitesFile};
use seedbed_gitops::{GitLock, load};
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::SourceKind;
use seedbed_manifest::sites::Site;
use seedbed_model::{Code, Desired, Finding, Key, Object, suggest};
use seedbed_plan::{Action, ConsequenceKind, Plan};
use seedbed_target::TargetError;

/// The errors for the data that the site `name` has dropped, and that another site declares or may declare.
pub async fn moved_data(
    root: &SiteRoot,
    name: &str,
    desired: &Desired,
    plan: &Plan,
    session: &Session,
) -> Result<Vec<Finding>, TargetError> {
    // What cannot be pruned yet is pruned by a later repair.
    let may_delete = plan.changes.iter().any(|change| change.action == Action::Delete)
        || plan.notes.iter().any(|note| note.code == Code::NotPruned);
    if !may_delete {
        return Ok(Vec::new());
    }
    let unreadable = || TargetError::not_ready("the sites have changed while the plan was made");
    let file = SitesFile::read(root.clone(), GitLock::Ignored, &LocalSitesParser).await.map_err(|_| unreadable())?;
    let own = file.site(name).map_err(|_| unreadable())?;
    if file.sites.len() == 1 {
        return Ok(Vec::new());
    }

    let server = session.target().read(&[]).await?;
    let declared = unlocated(desired);
    let is_dropped = |object: &&Object| {
        let management = &object.management;
        management.source.as_deref() == Some(name)
            && management.may_delete
            && !declared.contains(&object.key.unlocated())
    };
    let dropped: Vec<&Key> = server.objects.iter().filter(is_dropped).map(|object| &object.key).collect();
    let mut errors = Vec::new();
    for other in file.sites.iter().filter(|other| !dropped.is_empty() && is_beside(other, own, &server)) {
        match keys_of(&file, other).await {
            Some(keys) => {
                let moved = dropped.iter().filter(|key| keys.contains(&key.unlocated()));
                errors.extend(moved.map(|key| declared_by(key, &other.name)));
            }
            None => errors.extend(dropped.iter().map(|key| maybe_declared_by(key, &other.name))),
        }
    }
    Ok(errors)
}

/// The warnings of a plan without a server: for the data that it deletes, and that a site with the same `remote` declares.
pub async fn moves_against_base(file: &SitesFile, own: &Site, plan: &Plan) -> Vec<Finding> {
    let is_pruned =
        |key: &&Key| plan.changes.iter().any(|change| change.action == Action::Delete && change.key == **key);
    let losses = plan.consequences.iter().filter(|consequence| consequence.kind == ConsequenceKind::DataDeleted);
    let deleted: BTreeSet<Key> = losses.map(|loss| &loss.key).filter(is_pruned).map(Key::unlocated).collect();
    let is_neighbour = |other: &&Site| !deleted.is_empty() && other.name != own.name && other.remote == own.remote;
    let mut warnings = Vec::new();
    for other in file.sites.iter().filter(is_neighbour) {
        let declared = keys_of(file, other).await.unwrap_or_default();
        let warning = |key: &Key| {
            let message = format!("the site `{}` declares {key}: on the same server, this plan is refused", other.name);
            Code::OtherSource.warning(message).helping(handover(&other.name))
        };
        warnings.extend(deleted.iter().filter(|key| declared.contains(key)).map(warning));
    }
    warnings
}

/// Whether another site is on the same server. Sites without a `remote` may each be for another machine.
fn is_beside(other: &Site, own: &Site, server: &ObjectsReply) -> bool {
    let is_of_other = |object: &Object| {
        object.management.source.as_ref() == Some(&other.name) || object.key == SourceKind::key(&other.name)
    };
    let has_same_remote = own.remote.is_some() && other.remote == own.remote;
    other.name != own.name && (has_same_remote || server.objects.iter().any(is_of_other))
}

/// The objects that a site declares; `None` if that is unknown.
async fn keys_of(file: &SitesFile, site: &Site) -> Option<BTreeSet<Key>> {
    let files = file.read_set(site, GitLock::Ignored).await.ok()?;
    files.loader.check_whole(&files.tree).ok()?;
    let loaded = load(files.tree, &files.loader.recipe);
    // Other errors leave the object in the set, and may be none for the site's product.
    let is_whole = loaded.counts.objects <= loaded.desired.objects.len() && loaded.counts.documents > 0;
    (is_whole && !loaded.findings.iter().any(is_of_syntax)).then(|| unlocated(&loaded.desired))
}

/// Whether an error is outside of any object, where it may hide one.
fn is_of_syntax(finding: &Finding) -> bool {
    finding.is_error() && finding.place.as_ref().is_none_or(|place| place.pointer.matches('/').count() < 2)
}

fn unlocated(desired: &Desired) -> BTreeSet<Key> {
    desired.objects.keys().map(Key::unlocated).collect()
}

fn declared_by(key: &Key, other: &str) -> Finding {
    Code::OtherSource
        .error(format!("{key} would be deleted with its data, but the site `{other}` declares it"))
        .helping(handover(other))
}

fn handover(other: &str) -> String {
    format!("to hand it over: {}", suggest!("apply --site {} --take-over", other))
}

fn maybe_declared_by(key: &Key, other: &str) -> Finding {
    Code::OtherSource
        .error(format!("{key} may have moved to the site `{other}`, whose manifests cannot be read"))
        .helping(format!("correct that site first: {}", suggest!("validate --site {}", other)))
}
