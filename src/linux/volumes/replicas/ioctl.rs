//! What the kernel knows of a btrfs subvolume. `btrfs subvolume list` would take time in proportion to the whole pool.

use std::io;
use std::os::fd::OwnedFd;

use data_encoding::HEXLOWER;
use rustix::io::Errno;
use rustix::ioctl::{Opcode, Updater, ioctl, opcode};

const MAGIC: u8 = 0x94;
const INFO_BYTES: usize = 504;
const PAGE_BYTES: usize = 4096;

/// `BTRFS_IOC_GET_SUBVOL_INFO`, with the offsets of its fields.
const GET_INFO: Opcode = opcode::read::<[u8; INFO_BYTES]>(MAGIC, 60);
const UUID_AT: usize = 296;
const PARENT_UUID_AT: usize = 312;
const CTRANSID_AT: usize = 344;

/// `BTRFS_IOC_GET_SUBVOL_ROOTREF`: the lowest id to list, 255 pairs of a subvolume and its directory, and their count.
const GET_CHILDREN: Opcode = opcode::read_write::<[u8; PAGE_BYTES]>(MAGIC, 61);
const COUNT_AT: usize = 4088;

/// `BTRFS_IOC_INO_LOOKUP_USER`: a directory and a subvolume, then the name of the subvolume and the path of the directory.
const GET_PATH: Opcode = opcode::read_write::<[u8; PAGE_BYTES]>(MAGIC, 62);
const NAME_AT: usize = 16;
const PATH_AT: usize = 272;

/// A subvolume as of the last commit of its file system.
pub struct SubvolumeInfo {
    pub uuid: String,
    /// That of the subvolume of which it is a snapshot.
    pub parent_uuid: String,
    /// The transaction of its last change. A snapshot begins with that of its source.
    pub changed_in: u64,
}

pub fn info(subvolume: &OwnedFd) -> io::Result<SubvolumeInfo> {
    let mut bytes = [0; INFO_BYTES];
    call::<GET_INFO, INFO_BYTES>(subvolume, &mut bytes)?;
    let uuid = |at: usize| HEXLOWER.encode(&bytes[at..at + 16]);
    Ok(SubvolumeInfo {
        uuid: uuid(UUID_AT),
        parent_uuid: uuid(PARENT_UUID_AT),
        changed_in: number(&bytes[CTRANSID_AT..]),
    })
}

/// The paths of the subvolumes that stand directly in one.
pub fn children(subvolume: &OwnedFd) -> io::Result<Vec<String>> {
    let (mut found, mut list) = (Vec::new(), [0; PAGE_BYTES]);
    loop {
        // The kernel leaves the next id in the list.
        let has_more = match call::<GET_CHILDREN, PAGE_BYTES>(subvolume, &mut list) {
            Err(Errno::OVERFLOW) => true,
            listed => listed.map(|()| false)?,
        };
        for pair in list[8..].as_chunks::<16>().0.iter().take(list[COUNT_AT].into()) {
            let mut query = [0; PAGE_BYTES];
            query[..8].copy_from_slice(&pair[8..]);
            query[8..NAME_AT].copy_from_slice(&pair[..8]);
            match call::<GET_PATH, PAGE_BYTES>(subvolume, &mut query) {
                // It was deleted meanwhile.
                Err(Errno::NOENT) => {}
                looked_up => found.push(looked_up.map_err(io::Error::from).and_then(|()| path_in(&query))?),
            }
        }
        if !has_more {
            return Ok(found);
        }
    }
}

fn path_in(query: &[u8]) -> io::Result<String> {
    let text = |at: usize| query[at..].iter().copied().take_while(|byte| *byte != 0);
    let path = String::from_utf8(text(PATH_AT).chain(text(NAME_AT)).collect());
    path.map_err(|_| io::Error::other("the path of a subvolume in it is not UTF-8"))
}

fn number(bytes: &[u8]) -> u64 {
    u64::from_ne_bytes(bytes.first_chunk().copied().unwrap_or_default())
}

#[expect(unsafe_code, reason = "only ioctls tell this, and their crates need libbtrfsutil or bindgen")]
fn call<const OPCODE: Opcode, const BYTES: usize>(file: &OwnedFd, bytes: &mut [u8; BYTES]) -> Result<(), Errno> {
    // SAFETY: each opcode encodes the size of its buffer, the structures hold no pointers, and any bytes are valid.
    unsafe { ioctl(file, Updater::<OPCODE, _>::new(bytes)) }
}
