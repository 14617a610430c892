//! The files beside the roots of this machine. Images and backups have brought them, so no link among them is followed.

use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, mkdirat, open, openat, renameat, statat, unlinkat};

use super::place::VolumePaths;
use crate::Doing;
use crate::background::in_background;
use crate::files::CONTAINERS;
use seedbed_host::{HostError, HostFuture, MetadataFile, MetadataFiles, StepContext, VolumeId};

const NO_LINK: OFlags = OFlags::NOFOLLOW.union(OFlags::CLOEXEC);

/// The files beside the roots of this machine.
pub struct LinuxMetadata {
    state: PathBuf,
}

impl LinuxMetadata {
    /// Those in the pools below `state_dir`.
    pub fn new(state_dir: &Path) -> Self {
        Self { state: state_dir.to_owned() }
    }

    fn place(&self, root: &VolumeId, file: &MetadataFile) -> Result<PathBuf, HostError> {
        let volume = VolumePaths::of(&self.state, root)?.volume();
        Ok(if *file == MetadataFile::carried_files() { self.state.join(CONTAINERS).join(&root.name) } else { volume })
    }
}

fn directory(volume: &Path, of_templates: bool) -> io::Result<OwnedFd> {
    let path = if of_templates { volume.join(MetadataFile::TEMPLATES) } else { volume.to_owned() };
    Ok(open(path, OFlags::DIRECTORY | NO_LINK, Mode::empty())?)
}

fn read(volume: &Path, file: &MetadataFile) -> io::Result<Vec<u8>> {
    let directory = directory(volume, file.is_template())?;
    let found = statat(&directory, file.name(), AtFlags::SYMLINK_NOFOLLOW)?;
    if FileType::from_raw_mode(found.st_mode) != FileType::RegularFile
        || found.st_size.unsigned_abs() > MetadataFile::BYTES_MAX
    {
        return Err(io::Error::other("it is not a plain file of at most 1 MiB"));
    }
    let mut bytes = Vec::new();
    File::from(openat(&directory, file.name(), NO_LINK, Mode::empty())?).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn write(volume: &Path, file: &MetadataFile, bytes: &[u8]) -> io::Result<()> {
    let top = directory(volume, false)?;
    if file.is_template() {
        let _checked_by_open = mkdirat(&top, MetadataFile::TEMPLATES, Mode::RWXU);
    }
    let (into, beside) = (directory(volume, file.is_template())?, format!(".{}.new", uuid::Uuid::new_v4()));
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | NO_LINK;
    let mut new = File::from(openat(&top, &beside, flags, Mode::RUSR | Mode::WUSR)?);
    // No launch waits for the disk: without that record, templates are rendered once more.
    let is_precious = *file != MetadataFile::rendered();
    let written = new.write_all(bytes).and_then(|()| if is_precious { new.sync_all() } else { Ok(()) });
    let named = written.and_then(|()| Ok(renameat(&top, &beside, &into, file.name())?));
    if named.is_err() {
        let _first_error_wins = unlinkat(&top, &beside, AtFlags::empty());
    }
    named
}

fn remove(volume: &Path, file: &MetadataFile) -> io::Result<()> {
    Ok(unlinkat(directory(volume, file.is_template())?, file.name(), AtFlags::empty())?)
}

fn templates(volume: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in Dir::new(directory(volume, true)?)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| MetadataFile::template(name).is_ok());
    names.sort();
    Ok(names)
}

fn if_there<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

impl MetadataFiles for LinuxMetadata {
    fn read<'a>(&'a self, root: &'a VolumeId, file: &'a MetadataFile) -> HostFuture<'a, Option<Vec<u8>>> {
        Box::pin(async move {
            let volume = self.place(root, file)?;
            if_there(read(&volume, file)).doing("read", &volume.join(file.to_string()))
        })
    }

    fn write<'a>(&'a self, root: &'a VolumeId, file: &'a MetadataFile, bytes: Option<&'a [u8]>) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let volume = self.place(root, file)?;
            let (at, file, bytes) = (volume.join(file.to_string()), file.clone(), bytes.map(<[u8]>::to_vec));
            let change = move |_: &_| match bytes {
                Some(bytes) => write(&volume, &file, &bytes).doing("write", &at),
                None => if_there(remove(&volume, &file)).map(drop).doing("remove", &at),
            };
            in_background(&StepContext::detached(), "writing metadata", change).await
        })
    }

    fn templates<'a>(&'a self, root: &'a VolumeId) -> HostFuture<'a, Vec<String>> {
        Box::pin(async move {
            let volume = VolumePaths::of(&self.state, root)?.volume();
            if_there(templates(&volume)).map(Option::unwrap_or_default).doing("list the templates of", &volume)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn cve_2026_48752_a_link_beside_a_root_leads_nowhere() {
        let (volume, outside) = (tempfile::tempdir().expect("a volume"), tempfile::tempdir().expect("a directory"));
        let (volume, secret) = (volume.path(), outside.path().join("secret"));
        fs::write(&secret, "of the machine").expect("written");
        symlink(outside.path(), volume.join("templates")).expect("a link");
        symlink(&secret, volume.join("metadata.yaml")).expect("a link");
        let (template, metadata) = (MetadataFile::template("secret").expect("a name"), MetadataFile::metadata());
        assert!(read(volume, &template).is_err() && read(volume, &metadata).is_err() && templates(volume).is_err());
        assert!(write(volume, &template, b"mine").is_err() && remove(volume, &template).is_err());
        write(volume, &metadata, b"mine").expect("the link is replaced");
        assert_eq!(read(volume, &metadata).expect("a file"), b"mine");
        assert_eq!(fs::read_to_string(&secret).expect("still there"), "of the machine");
    }
}
