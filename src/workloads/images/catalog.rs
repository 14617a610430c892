//! The images of one project, as a decision sees and changes them.
//!
//! An alias belongs to one image of a project. No image can tell whether another one has just got the same alias, so all
//! writes that may give one expect that no other such write has come first.

use std::collections::{BTreeMap, BTreeSet};

use super::no_image;
use seedbed_api::ApiError;
use seedbed_host::{ImageDeclaration, RemoteImage};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::{Image, ImageSpec, by_fingerprint};
use seedbed_kinds::project::Project;
use seedbed_model::{ClusterState, CollectMap as _, Expect, Key, KindName, Object, Phase, ProjectName, ReadSet};
use seedbed_service::commit::{Changes, commit_changes};
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::server::ServerCore;
use seedbed_store::Store;

/// The images of a project. Those that are being removed are left out.
pub struct Catalog {
    project: ProjectName,
    turn: Expect,
    images: Vec<Entry>,
}

/// One image, and what becomes of it.
struct Entry {
    object: Object,
    before: ImageSpec,
    now: ImageSpec,
}

/// What decisions about the images of a project depend on, with the members that may keep them.
///
/// # Errors
/// When the store cannot be read.
pub fn state(store: &Store, project: &ProjectName) -> Result<ClusterState, ApiError> {
    let kinds: BTreeSet<KindName> = [Image::KIND.into(), Key::MEMBER.into()].into();
    let keys: BTreeSet<Key> = [Project::key(project.as_str()), Key::membership()].into();
    store.part(&|_| ReadSet { kinds: kinds.clone(), keys: keys.clone(), ..ReadSet::default() }).map_err(store_failed)
}

/// Commits what `edit` makes of the images of a project. It is called again when another write has come first.
///
/// # Errors
/// Those of `edit`, and of the store.
pub async fn edit(
    server: &ServerCore,
    by: &str,
    project: &ProjectName,
    mut edit: impl FnMut(&mut Catalog) -> Result<(), ApiError> + Send,
) -> Result<(), ApiError> {
    server.replica.require_current().await?;
    let decide = || {
        let mut catalog = Catalog::of(&state(&server.replica.store(), project)?, project)?;
        edit(&mut catalog)?;
        catalog.changes()
    };
    commit_changes(server, by, decide).await.map(|_| ())
}

impl Catalog {
    /// The images of a project in this state.
    ///
    /// # Errors
    /// 404 when the project is gone; and when a newer version has written one of them.
    pub fn of(state: &ClusterState, project: &ProjectName) -> Result<Self, ApiError> {
        if !project.is_default() && state.get(&Project::key(project.as_str())).is_none() {
            return Err(ApiError::not_found("Project not found"));
        }
        let is_listed = |image: &&Object| image.key.project == *project && image.phase != Phase::Deleting;
        let entry = |object: &Object| -> Result<Entry, ApiError> {
            let spec: ImageSpec = records::typed(object)?;
            Ok(Entry { object: object.clone(), before: spec.clone(), now: spec })
        };
        let images = state.of_kind(Image::KIND).filter(is_listed).map(entry).collect::<Result<Vec<_>, _>>()?;
        Ok(Self { project: project.clone(), turn: turn(state, project), images })
    }

    /// The image whose fingerprint begins with these digits, to be changed.
    ///
    /// # Errors
    /// 404 when there is none, 400 when there are several.
    pub fn image(&mut self, digits: &str) -> Result<&mut ImageSpec, ApiError> {
        let found = by_fingerprint(self.images.iter().map(|entry| &entry.object), &self.project, digits);
        let key = found.map_err(no_image)?.key.clone();
        let entry = self.images.iter_mut().find(|entry| entry.object.key == key);
        entry.map(|entry| &mut entry.now).ok_or_else(|| ApiError::not_found("Image not found"))
    }

    /// All aliases, each with the fingerprint of its image and its description.
    pub fn aliases(&self) -> BTreeMap<String, (String, String)> {
        let of_image = |Entry { object, now, .. }: &Entry| {
            let entry = |(name, text): (&String, &String)| (name.clone(), (object.key.name.clone(), text.clone()));
            now.aliases.iter().map(entry).collect::<Vec<_>>()
        };
        self.images.iter().flat_map(of_image).collect_map()
    }

    /// The fingerprint of the image with this alias, and the description of the alias.
    pub fn alias(&self, name: &str) -> Option<(String, String)> {
        self.images
            .iter()
            .find_map(|Entry { object, now, .. }| Some((object.key.name.clone(), now.aliases.get(name)?.clone())))
    }

    /// Takes an alias from its image.
    pub fn remove_alias(&mut self, name: &str) {
        for Entry { now, .. } in &mut self.images {
            now.aliases.remove(name);
            now.declared.remove(name);
        }
    }

    /// The image that was last pulled under this name, with its fingerprint.
    pub fn pulled_from(&self, remote: &RemoteImage) -> Option<(String, ImageSpec)> {
        let pulled = self.usable().filter(|entry| entry.now.source.as_ref() == Some(remote));
        pulled.max_by_key(|entry| entry.now.uploaded_at).map(|entry| (entry.object.key.name.clone(), entry.now.clone()))
    }

    /// The fingerprint of the image with this declared alias, and what it was pulled for.
    pub fn declared(&self, alias: &str) -> Option<(String, ImageDeclaration)> {
        self.usable().find_map(|entry| Some((entry.object.key.name.clone(), entry.now.declared.get(alias)?.clone())))
    }

    fn usable(&self) -> impl Iterator<Item = &Entry> {
        self.images.iter().filter(|entry| !entry.object.is_lost())
    }

    /// Gives a declared alias to an image, whichever had it before.
    ///
    /// # Errors
    /// 404 without the image.
    pub fn declare(&mut self, alias: &str, wanted: &ImageDeclaration, image: &str) -> Result<(), ApiError> {
        if !self.image(image)?.declared.contains_key(alias) {
            self.release(alias);
            self.remove_alias(alias);
        }
        let spec = self.image(image)?;
        spec.aliases.insert(alias.to_owned(), wanted.description.clone());
        spec.declared.insert(alias.to_owned(), wanted.clone());
        Ok(())
    }

    /// Takes a declared alias back. An image that was pulled for nothing else becomes obsolete.
    pub fn release(&mut self, alias: &str) {
        for Entry { now, .. } in self.images.iter_mut().filter(|entry| entry.now.declared.contains_key(alias)) {
            now.declared.remove(alias);
            now.aliases.remove(alias);
            if now.cached && now.source.is_none() {
                now.make_obsolete();
            }
        }
    }

    /// Lets a newer image of the same server take the place of one, which becomes obsolete. Declared aliases stay.
    ///
    /// # Errors
    /// 404 without one of them.
    pub fn replace(&mut self, old: &str, new: &str) -> Result<(), ApiError> {
        let before = self.image(old)?.clone();
        let Some(remote) = before.source.as_ref().filter(|_| old != new) else { return Ok(()) };
        let (staying, moving) = before.aliases.into_iter().partition(|(alias, _)| before.declared.contains_key(alias));
        let old = self.image(old)?;
        old.aliases = staying;
        old.make_obsolete();
        let new = self.image(new)?;
        new.aliases.extend(moving);
        // What somebody has imported or copied keeps its own settings.
        if !new.cached {
            return Ok(());
        }
        if new.source.is_none() {
            // An update is no use: it must not keep an image from expiring.
            new.last_used_at = before.last_used_at;
        }
        (new.public, new.profiles) = (before.public, before.profiles);
        match before.cached {
            true => new.cache(remote, before.auto_update),
            false => new.keep(remote, before.auto_update),
        }
        Ok(())
    }

    /// Expects that nobody else changes aliases of this project in between.
    pub fn turn(&self) -> Expect {
        self.turn.clone()
    }

    fn changes(self) -> Result<Changes, ApiError> {
        let Self { turn, images, .. } = self;
        let (mut expect, mut changes) = (vec![turn], Vec::new());
        for Entry { object, now, .. } in images.into_iter().filter(|entry| entry.now != entry.before) {
            let spec = records::revalidated(&object, records::spec_of(&now)?)?;
            expect.push(records::unchanged(&object));
            changes.push(records::revised(&object, spec, object.member_configs()));
        }
        Ok((expect, changes))
    }
}

fn turn(state: &ClusterState, project: &ProjectName) -> Expect {
    let key = Project::key(project.as_str());
    let stored = state.get(&key);
    Expect::at(key, stored.map(Object::version)).referring().unreferred_since(stored)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedbed_model::{Change, Revision, Spec};

    fn image(digit: &str, aliases: &serde_json::Value) -> Object {
        let mut spec = Image.example();
        spec.0.insert("aliases".to_owned(), aliases.clone());
        Object { spec, phase: Phase::Created, ..Object::blank(Image::key(&digit.repeat(64))) }
    }

    fn catalog() -> Catalog {
        let project = Object { spec: Spec::default(), referred: Revision(7), ..Object::blank(Project::key("default")) };
        let gone = Object { phase: Phase::Deleting, ..image("9", &json!({"old": ""})) };
        let objects = [project, gone, image("a", &json!({"busybox": "small"})), image("b", &json!({}))];
        let objects = objects.map(|object| (object.key.clone(), object)).into();
        Catalog::of(&ClusterState { objects, ..ClusterState::default() }, &ProjectName::default()).expect("images")
    }

    #[test]
    fn only_what_changes_is_written_and_only_when_no_alias_was_given_in_between() {
        assert_eq!(catalog().changes().expect("none").1, []);
        let mut catalog = catalog();
        let busybox = ("a".repeat(64), "small".to_owned());
        assert_eq!(catalog.alias("busybox"), Some(busybox.clone()));
        assert_eq!(catalog.aliases(), [("busybox".to_owned(), busybox)].into());
        assert_eq!(catalog.alias("old"), None, "its image is being removed");
        catalog.image("b").expect("the image").aliases.insert("debian/12".to_owned(), String::new());
        assert_eq!(catalog.image("c").expect_err("none").status, 404);
        let (expect, changes) = catalog.changes().expect("changes");
        let keys: Vec<String> = expect.iter().map(|expected| expected.key.to_string()).collect();
        assert_eq!(keys, ["project/default".to_owned(), format!("image/{}", "b".repeat(64))]);
        assert_eq!((expect[0].refers, expect[0].referred), (true, Some(Revision(7))));
        let [Change::Put(put)] = changes.as_slice() else { panic!("{changes:?}") };
        assert_eq!(put.spec.0["aliases"], json!({"debian/12": ""}));
    }
}
