//! What people and failures do to a site besides applies.

use std::collections::BTreeSet;

use seedbed_host::StepContext;
use seedbed_host::backups::BackupUpload;
use seedbed_kinds::Rng;
use seedbed_kinds::data::{self, KeptRecord};
use seedbed_kinds::holders;
use seedbed_kinds::replication::{ReplicatedPart, Takeover};
use seedbed_model::{Change, Management, Object};
use seedbed_plan::failover::{self, ReplicatedObject};
use seedbed_plan::{AcceptedLosses, kept, requests, with_management};
use serde_json::json;

use super::services::{replicate, repository};
use super::site::{Site, witness_file};
use crate::world::Lcg;

fn pick(site: &mut Site) -> Option<Object> {
    let all: Vec<&Object> = data::holders(site.world.state()).into_values().collect();
    all.get(site.rng.below(all.len().max(1) as u64) as usize).copied().cloned()
}

/// Moves an object to the other member, by a request or a failover. Returns whether that was possible.
pub fn displace(site: &mut Site) -> bool {
    site.settle();
    site.witnesses();
    let Some(object) = pick(site) else { return false };
    let (from, _) = site.place(&object);
    let Some(to) = site.services.hosts.keys().find(|it| **it != from).cloned() else { return false };
    println!("{} leaves {from}", object.key);
    if object.key.location.is_some() {
        let key = object.key.unlocated().located(&to);
        return site
            .request(&key, |request| requests::move_volume(request, &Default::default(), &object.key, &mut Lcg(0)));
    }
    let (state, hosts) = (site.world.state(), &site.services.hosts);
    let volumes: Vec<&Object> =
        holders::attached_volumes(&object, &from, state).iter().filter_map(|(key, _)| state.get(key)).collect();
    if volumes.is_empty() && site.rng.below(2) == 0 {
        return site.request(&object.key, |request| requests::move_with_restart(request, &to));
    }
    let is_shared = !volumes.is_empty() && state.of_kind("instance").count() > 1;
    if is_shared || volumes.iter().any(|it| state.get(&it.key.unlocated().located(&to)).is_some()) {
        return false;
    }
    println!("by a failover");
    let all = [&object].into_iter().chain(volumes).map(|object| {
        let volume = holders::volume_of(object, state).expect("a volume");
        let content = site.runtime.block_on(replicate(&volume, &hosts[&from], &hosts[&to])).expect("a replica");
        let takeover = Takeover {
            member: to.clone(),
            came_from: [].into(),
            replica: volume.id.clone(),
            content,
            earlier_failover: None,
        };
        ReplicatedObject { object, part: ReplicatedPart { key: object.key.clone(), volume }, takeover }
    });
    let changes = failover::entry(&Vec::from_iter(all), (&from, site.world.liveness.at), None);
    site.commit(changes, &AcceptedLosses::Nothing).map(|()| true).expect("a failover loses nothing")
}

/// Protects an object, and returns it.
pub fn protect_one(site: &mut Site) -> Option<Object> {
    pick(site).inspect(|object| set_protection(site, object, true))
}

pub fn set_protection(site: &mut Site, object: &Object, protect: bool) {
    println!("protection of {}: {protect}", object.key);
    let put = with_management(object, Management { protect, ..object.management.clone() });
    site.commit((Vec::new(), vec![Change::Put(put)]), &AcceptedLosses::Nothing).expect("no loss");
}

/// Backs an object up, changes its witness, and restores the backup. A site that `keeps` data has both witnesses afterwards.
pub fn restore_backup(site: &mut Site, keeps: bool) {
    let Some(object) = pick(site) else { return };
    println!("backup and restore of {}", object.key);
    let (place, before, revision) = (site.place(&object), site.witnesses(), site.world.state().revision);
    let (host, context, later) =
        (&site.services.hosts[&place.0], StepContext::detached(), format!("written at {revision}"));
    let backup = site.runtime.block_on(async {
        let volumes = Vec::from_iter(holders::volume_of(&object, site.world.state()));
        let captured = host.backups.capture(&volumes, &context).await.expect("a capture");
        host.metadata.write(&place.1, &witness_file(), Some(later.as_bytes())).await.expect("it is written");
        let (directory, tags, member, parent) = Default::default();
        let upload = BackupUpload {
            excluded: Vec::new(),
            directory,
            trees: vec![("root".to_owned(), captured.directories().remove(0))],
            tags,
            member,
            parent,
        };
        host.backups.upload(&repository(), &upload, &context).await.expect("a backup").id
    });
    let mut put = with_management(&object, object.management.clone());
    let request =
        json!({"target": "", "backup": backup, "directory": "root", "request": revision, "over": object.version()});
    put.spec.0.insert("from_backup".to_owned(), request);
    site.commit((Vec::new(), vec![Change::Put(put)]), &AcceptedLosses::Requested(vec![object.key]))
        .expect("it is admitted");
    site.stir();
    site.settle();
    let after = site.witnesses();
    assert_eq!((&after[&place], after.values().any(|it| *it == later)), (&before[&place], keeps));
}

/// Restores one of the records, if that is possible.
pub fn restore_kept(site: &mut Site) {
    let (state, before) = (site.world.state().clone(), site.witnesses());
    let Some(record) = KeptRecord::all(&state).nth(site.rng.below(4) as usize) else { return };
    let Ok(entry) = kept::restore::entry(&record, None, &state) else { return };
    println!("kept restore of {}", record.id());
    site.commit(entry.changes, &entry.losses).expect("it is admitted");
    site.stir();
    site.settle();
    let (restored, after) = (&site.world.state().objects[entry.keys.last().expect("an object")], site.witnesses());
    assert_eq!(
        after[&site.place(restored)],
        before[&(record.kept.member.clone(), record.kept.volume(&record.kept.parts[0]).id)]
    );
    assert_eq!(BTreeSet::from_iter(after.values()), BTreeSet::from_iter(before.values()));
}
