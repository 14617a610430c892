//! The driver `dir`: a pool is a directory in the state directory, or a given directory that is bound to its mount
//! point.

use std::path::{Path, PathBuf};

use super::context::{self, PoolContext, StorageTools};
use super::record::{Backing, Marker, PoolRecord, RecordState};
use super::{Driver, conflicting};
use crate::Doing;
use seedbed_host::{DriverState, HostError, ObservedPool, PoolMedium, PoolUsage};
use seedbed_model::ReasonCode;

/// The driver `dir`.
pub struct Dir;

impl Driver for Dir {
    async fn state(&self, _machine: StorageTools<'_>) -> DriverState {
        DriverState { name: "dir".to_owned(), version: "1".to_owned(), missing: None }
    }

    async fn observe(&self, site: PoolContext<'_>) -> Result<Option<ObservedPool>, HostError> {
        match PoolRecord::compare(site.record()?, site.desired) {
            RecordState::Conflicting(record) => Ok(Some(conflicting(&site, &record))),
            RecordState::Made(record) => made(&site, &record, PoolMedium::Ours).map(Some),
            RecordState::Earlier(record) => made(&site, &record, PoolMedium::Leftover).map(Some),
            RecordState::Begun(record) => {
                let medium = foreign(&site, &source(&site), Some(&record))?.unwrap_or_default();
                Ok(Some(ObservedPool { medium, recorded: true, ..ObservedPool::default() }))
            }
            RecordState::New => {
                let medium = foreign(&site, &source(&site), None)?;
                Ok(medium.map(|medium| ObservedPool { medium, ..ObservedPool::default() }))
            }
        }
    }

    fn judge(&self, site: PoolContext<'_>, source: &Path) -> Result<(), HostError> {
        if source == site.mount_point() { Ok(()) } else { must_be_usable(&site, source) }
    }

    async fn make(&self, site: PoolContext<'_>, begun: Option<PoolRecord>) -> Result<(), HostError> {
        let path = source(&site);
        let is_own = path == site.mount_point();
        if !is_own {
            must_be_usable(&site, &path)?;
        }
        if let Some(medium) = foreign(&site, &path, begun.as_ref())? {
            return medium.refuse(site.doing("make"));
        }
        let form = if is_own { Backing::Own } else { Backing::Directory };
        let mut record = PoolRecord::begin(site.desired, path.to_string_lossy(), form, is_own);
        if !is_own {
            record.write(site.state, site.name())?;
        }
        site.make_mount_point()?;
        Marker::of(&record, site.name(), site.state).claim(&path, &site.doing("make"))?;
        bind(&path, &site.mount_point())?;
        record.made = true;
        record.write(site.state, site.name())
    }

    async fn mount(&self, site: PoolContext<'_>, record: PoolRecord) -> Result<(), HostError> {
        site.make_mount_point()?;
        bind(Path::new(&record.source), &site.mount_point())
    }

    async fn remount(&self, _site: PoolContext<'_>, _record: PoolRecord, _options: &str) -> Result<(), HostError> {
        Ok(())
    }

    async fn grow(&self, _site: PoolContext<'_>, _record: PoolRecord, _to: u64) -> Result<(), HostError> {
        Ok(())
    }

    async fn furnish(&self, site: PoolContext<'_>, record: PoolRecord) -> Result<(), HostError> {
        site.furnish(&record)
    }

    async fn must_be_empty(&self, site: PoolContext<'_>, record: &PoolRecord, verb: &str) -> Result<(), HostError> {
        if is_ours(Path::new(&record.source), record) {
            let volumes = context::contents(Path::new(&record.source))?;
            if !volumes.is_empty() {
                return Err(context::in_use(&site, verb, &volumes));
            }
        }
        site.must_be_empty(verb)
    }

    async fn remove(&self, site: PoolContext<'_>, record: PoolRecord) -> Result<(), HostError> {
        let path = PathBuf::from(&record.source);
        let at = site.mount_point();
        if path != at && context::is_same(&path, &at) {
            rustix::mount::unmount(&at, rustix::mount::UnmountFlags::empty()).doing("unmount", &at)?;
        }
        // Only the daemon uses its own directory. A power failure may have come before the marker was written.
        if is_ours(&path, &record) || (record.form == Backing::Own && Marker::read(&path).is_none()) {
            site.clear(&path)?;
        }
        site.remove_mount_point()
    }

    async fn usage(&self, site: PoolContext<'_>) -> Result<PoolUsage, HostError> {
        context::usage(&site.mount_point())
    }
}

/// The directory with the pool's data: the given one, or the mount point.
fn source(site: &PoolContext<'_>) -> PathBuf {
    site.given().map_or_else(|| site.mount_point(), PathBuf::from)
}

fn is_ours(path: &Path, record: &PoolRecord) -> bool {
    Marker::is_of(path, record)
}

fn made(site: &PoolContext<'_>, record: &PoolRecord, medium: PoolMedium) -> Result<ObservedPool, HostError> {
    let path = Path::new(&record.source);
    let is_own = record.form == Backing::Own;
    // Only the daemon uses its own directory, so that it can be made again.
    let medium = match (is_ours(path, record), is_own) {
        (true, _) => medium,
        (false, true) => foreign(site, path, Some(record))?.unwrap_or(PoolMedium::Unmade),
        (false, false) => lost(path),
    };
    let mounted = is_own || context::is_same(path, &site.mount_point());
    Ok(ObservedPool {
        medium,
        recorded: true,
        keys: record.keys(),
        mounted,
        missing: if mounted { site.missing() } else { Vec::new() },
        volumes: if mounted { context::contents(&site.mount_point())? } else { Vec::new() },
        ..ObservedPool::default()
    })
}

fn lost(path: &Path) -> PoolMedium {
    PoolMedium::Lost {
        what: format!("`{}` does not hold the pool's data any more", path.display()),
        hint: "is the disk that it was on mounted? The daemon retries by itself".to_owned(),
    }
}

/// The owner of the data in a directory that is to become a pool; `None` when the directory is free.
fn foreign(site: &PoolContext<'_>, path: &Path, begun: Option<&PoolRecord>) -> Result<Option<PoolMedium>, HostError> {
    let found = if path.is_dir() { context::contents(path)? } else { Vec::new() };
    let other = Marker::read(path).filter(|marker| {
        let is_begun = begun.is_some_and(|record| record.token == marker.token);
        let is_leftover = marker.pool == site.name() && marker.state == site.state && found.is_empty();
        !is_begun && !is_leftover
    });
    if let Some(marker) = other {
        return Ok(Some(marker.foreign(path)));
    }
    Ok((!found.is_empty()).then(|| PoolMedium::not_empty(&path.display().to_string(), &found)))
}

fn must_be_usable(site: &PoolContext<'_>, path: &Path) -> Result<(), HostError> {
    if !path.is_absolute() {
        let cause = format!("the source `{}` is not an absolute path", path.display());
        return Err(site.permanent("make", ReasonCode::InvalidSource, cause));
    }
    if path.starts_with(site.state) {
        let cause = format!("the source `{}` is inside the daemon's own state directory", path.display());
        let hint = "leave `source` out to keep the pool there";
        return Err(site.permanent("make", ReasonCode::InvalidSource, cause).hinting(hint));
    }
    match std::fs::metadata(path) {
        Ok(found) if found.is_dir() => Ok(()),
        Ok(_) => {
            let cause = format!("the source `{}` is not a directory", path.display());
            Err(site.permanent("make", ReasonCode::InvalidSource, cause))
        }
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => {
            let cause = format!("source path `{}` doesn't exist", path.display());
            let hint = "create the directory, or mount the disk that it is on";
            Err(site.permanent("make", ReasonCode::MissingSource, cause).hinting(hint))
        }
        Err(cause) => Err(cause).doing("look at", path),
    }
}

fn bind(source: &Path, at: &Path) -> Result<(), HostError> {
    if context::is_same(source, at) {
        return Ok(());
    }
    if !context::names_in(at)?.is_empty() {
        return Err(HostError::permanent(
            format!("mount `{}` on `{}`", source.display(), at.display()),
            ReasonCode::MountPointNotEmpty,
            "the mount point is not empty",
        )
        .hinting("move its content away"));
    }
    rustix::mount::mount_bind(source, at).doing("mount the source on", at)
}
