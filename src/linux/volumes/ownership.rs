//! Whose the files of a volume are. On disk they have the numbers that users have in the container, and the kernel translates
//! them where the volume is mounted. Where a file system cannot do that, they are given the numbers of the machine.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;

use rustix::fs::{Gid, Mode, Uid, XattrFlags, lgetxattr, lgetxattr_query, lsetxattr};

use super::place::{VolumePaths, files, must_exist};
use crate::background::{TaskContext, in_background};
use crate::bind_mount::BindMount;
use crate::storage::mark::{Mark, Owners};
use crate::{Doing, namespaces};
use seedbed_host::{HostError, IdRange, StepContext, VolumeId};

/// The attribute with the rights of a program.
pub const CAPABILITY: &str = "security.capability";

/// Gives the files of a volume to a container with these numbers. Returns whether the kernel translates them, which is `known`
/// where it was tried out before in the same pool.
pub async fn give(state: &Path, id: &VolumeId, ids: IdRange, known: Option<bool>) -> Result<bool, HostError> {
    let place = VolumePaths::of(state, id)?;
    let (volume, files) = (place.volume(), place.volume().join(files(id.kind)));
    must_exist(state, id)?;
    let give = move |task: &TaskContext| {
        let can_translate = known.unwrap_or_else(|| can_translate(&files));
        let wanted = if can_translate || ids == IdRange::MACHINE { Owners::Inside } else { Owners::Machine(ids) };
        shift(&volume, &files, wanted, task)?;
        open_for(&volume, wanted)?;
        Ok(can_translate)
    };
    in_background(&StepContext::detached(), "giving the files to the container", give).await
}

/// The numbers of the machine that the files of a volume have; `None` where they have those of the container.
pub fn shifted(state: &Path, id: &VolumeId) -> Option<IdRange> {
    match Mark::read(&VolumePaths::of(state, id).ok()?.volume())?.owners {
        Owners::Inside => None,
        Owners::Machine(ids) => Some(ids),
    }
}

/// Gives the files other owners. Begun anew after a crash, it leaves alone what is done: the numbers before and after have none
/// in common.
fn shift(volume: &Path, files: &Path, wanted: Owners, task: &TaskContext) -> Result<(), HostError> {
    let mark = Mark::read(volume).unwrap_or_default();
    let next = match (mark.becoming, mark.owners, wanted) {
        // What was begun is finished first.
        (Some(begun), ..) => begun,
        (None, now, wanted) if now == wanted => return Ok(()),
        // By way of the container's own numbers: two ranges of the machine could overlap.
        (None, Owners::Machine(_), Owners::Machine(_)) => Owners::Inside,
        (None, _, wanted) => wanted,
    };
    Mark { becoming: Some(next), ..mark.clone() }.write(volume)?;
    change(files, &|id| translated(id, mark.owners, next), next, task)?;
    Mark { owners: next, becoming: None, ..mark }.write(volume)?;
    shift(volume, files, wanted, task)
}

/// The new number of an owner; `None` for one that has it already, or that no container can have.
fn translated(id: u32, from: Owners, to: Owners) -> Option<u32> {
    match (from, to) {
        (Owners::Inside, Owners::Machine(to)) if to.inside(id).is_none() => to.outside(id),
        (Owners::Machine(from), Owners::Inside) => from.inside(id),
        _ => None,
    }
}

fn change(
    path: &Path,
    translate: &dyn Fn(u32) -> Option<u32>,
    to: Owners,
    task: &TaskContext,
) -> Result<(), HostError> {
    task.did(1)?;
    let found = path.symlink_metadata().doing("look at", path)?;
    if !found.is_symlink() {
        translate_acls(path, found.is_dir(), translate)?;
    }
    if let (Some(uid), Some(gid)) = (translate(found.uid()), translate(found.gid())) {
        let mut rights = vec![0; 64];
        let length = lgetxattr(path, CAPABILITY, &mut *rights).unwrap_or(0);
        lchown(path, Some(uid), Some(gid)).doing("change the owner of", path)?;
        // The kernel takes these away when the owner changes.
        if !found.is_symlink() && found.mode() & 0o6000 != 0 {
            rustix::fs::chmod(path, Mode::from_raw_mode(found.mode() & 0o7777)).doing("change the mode of", path)?;
        }
        if let Some(rights) = rights_for(&rights[..length], to) {
            lsetxattr(path, CAPABILITY, &rights, XattrFlags::empty()).doing("change the rights of", path)?;
        }
    }
    if found.is_dir() {
        for entry in std::fs::read_dir(path).doing("list", path)? {
            change(&entry.doing("list", path)?.path(), translate, to, task)?;
        }
    }
    Ok(())
}

/// Gives the users and groups in the access control lists of a file their new numbers.
fn translate_acls(path: &Path, is_directory: bool, translate: &dyn Fn(u32) -> Option<u32>) -> Result<(), HostError> {
    for name in ["system.posix_acl_access"].into_iter().chain(is_directory.then_some("system.posix_acl_default")) {
        let Ok(length) = lgetxattr_query(path, name) else { continue };
        let mut acl = vec![0; length];
        lgetxattr(path, name, &mut *acl).doing("read the access control list of", path)?;
        map_acl_ids(&mut acl, |id| translate(id).unwrap_or(id));
        lsetxattr(path, name, &acl, XattrFlags::empty()).doing("change the access control list of", path)?;
    }
    Ok(())
}

/// Replaces the users and groups in an access control list, as the kernel writes it.
pub fn map_acl_ids(acl: &mut [u8], map: impl Fn(u32) -> u32) {
    // A version of four bytes; then each entry has four of tag and rights, and four of the user or group.
    for id in acl.as_chunks_mut::<4>().0.iter_mut().skip(2).step_by(2) {
        *id = map(u32::from_le_bytes(*id)).to_le_bytes();
    }
}

/// Rights of a program, as the kernel keeps them: with the number of the root that they hold for, where that is not the
/// machine's own. See capabilities(7), "File capability extended attribute versioning".
pub fn rights_for(rights: &[u8], owners: Owners) -> Option<Vec<u8>> {
    const PLAIN: usize = 20;
    let (flags, plain) = (rights.first()? & 1, rights.get(4..PLAIN)?);
    Some(match owners {
        Owners::Inside => [&[flags, 0, 0, 2], plain].concat(),
        Owners::Machine(ids) => [&[flags, 0, 0, 3], plain, &ids.first.to_le_bytes()].concat(),
    })
}

/// Whether the kernel can translate the owners of files here: tried out, on a mount that nobody sees.
fn can_translate(files: &Path) -> bool {
    let tried = || BindMount::of(files)?.translate(&namespaces::scratch("user")?);
    tried()
        .inspect_err(|error| tracing::debug!(%error, path = %files.display(), "owners are not translated here"))
        .is_ok()
}

/// Opens a volume for its container where the kernel does not translate: the container's root must pass it.
fn open_for(volume: &Path, owners: Owners) -> Result<(), HostError> {
    let owner = if let Owners::Machine(ids) = owners { ids.first } else { 0 };
    let (uid, gid) = (Uid::from_raw(owner), Gid::from_raw(owner));
    rustix::fs::chown(volume, Some(uid), Some(gid)).doing("change the owner of", volume)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use seedbed_model::Revision;
    use seedbed_test_support::skip;

    const IDS: IdRange = IdRange { first: 1_000_000, count: 65_536 };

    #[test]
    fn rights_say_for_whose_root_they_hold() {
        let plain = b"\x01\0\0\x02\0\x20\0\0\0\0\0\0\0\0\0\0\0\0\0\0".to_vec();
        let inside = rights_for(&plain, Owners::Machine(IDS)).expect("rights");
        assert_eq!(
            (inside.len(), &inside[..4], &inside[20..]),
            (24, &[1, 0, 0, 3][..], &1_000_000_u32.to_le_bytes()[..])
        );
        assert_eq!(rights_for(&inside, Owners::Inside), Some(plain));
        assert_eq!(rights_for(&[], Owners::Inside), None);
    }

    #[test]
    fn an_access_control_list_keeps_its_entries_with_their_new_numbers() {
        if !rustix::process::geteuid().is_root() {
            return skip("it needs root");
        }
        let acl = |group: u32| {
            let entries = [(1_u8, u32::MAX), (4, u32::MAX), (8, group), (16, u32::MAX), (32, u32::MAX)];
            let entries = entries.map(|(tag, id)| [[tag, 0, 5, 0], id.to_le_bytes()].concat());
            [vec![2, 0, 0, 0], entries.concat()].concat()
        };
        let (dir, names) =
            (tempfile::tempdir().expect("a directory"), ["system.posix_acl_access", "system.posix_acl_default"]);
        let files = dir.path().join("rootfs");
        std::fs::create_dir(&files).expect("made");
        for name in names {
            lsetxattr(&files, name, &acl(4), XattrFlags::empty()).expect("set");
        }
        for (owners, group) in [(Owners::Machine(IDS), 1_000_004), (Owners::Inside, 4)] {
            shift(dir.path(), &files, owners, &TaskContext::default()).expect("shifted");
            for name in names {
                let mut found = vec![0; 256];
                let length = lgetxattr(&files, name, &mut *found).expect("it is still there");
                assert_eq!(found[..length], acl(group), "{name}");
            }
        }
    }

    #[test]
    fn owners_change_there_and_back_also_after_a_crash() {
        if !rustix::process::geteuid().is_root() {
            return skip("it needs root");
        }
        let dir = tempfile::tempdir().expect("a directory");
        let (volume, files) = (dir.path().join("v"), dir.path().join("v/rootfs"));
        std::fs::create_dir_all(files.join("bin")).expect("made");
        let program = files.join("bin/su");
        std::fs::write(&program, "x").expect("written");
        std::fs::set_permissions(&program, PermissionsExt::from_mode(0o4755)).expect("set");
        lchown(files.join("bin"), Some(33), Some(34)).expect("given");
        std::os::unix::fs::symlink("/etc/passwd", files.join("link")).expect("linked");
        Mark { uid: Revision(7), ..Mark::default() }.write(&volume).expect("marked");
        let owners = || {
            let of = |path: &Path| path.symlink_metadata().map(|found| (found.uid(), found.gid())).expect("there");
            [of(&files.join("bin")), of(&program), of(&files.join("link"))]
        };
        let before = (owners(), std::fs::metadata("/etc/passwd").expect("there").uid());
        let inside = [(1_000_033, 1_000_034), (1_000_000, 1_000_000), (1_000_000, 1_000_000)];
        let (mine, task) = (Owners::Machine(IDS), TaskContext::default());
        shift(&volume, &files, mine, &task).expect("shifted");
        assert_eq!((owners(), program.metadata().expect("there").mode() & 0o7777), (inside, 0o4755));
        let mark = Mark::read(&volume).expect("marked");
        assert_eq!((mark.owners, mark.uid), (mine, Revision(7)));
        // A crash in the middle: half of the files have their new owners.
        for (from, to) in [(Owners::Inside, mine), (mine, Owners::Inside)] {
            Mark { owners: from, becoming: Some(to), ..Mark::default() }.write(&volume).expect("marked");
            lchown(files.join("bin"), Some(33), Some(34)).expect("given");
            shift(&volume, &files, mine, &task).expect("shifted");
            assert_eq!(owners(), inside);
        }
        let other = IdRange { first: 1_000_010, ..IDS };
        shift(&volume, &files, Owners::Machine(other), &task).expect("shifted");
        assert_eq!(owners()[0], (1_000_043, 1_000_044), "ranges may overlap");
        shift(&volume, &files, Owners::Inside, &task).expect("shifted back");
        assert_eq!((owners(), std::fs::metadata("/etc/passwd").expect("there").uid()), before);
    }
}
