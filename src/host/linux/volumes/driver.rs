//! What the drivers of pools do differently with volumes: a directory is copied file by file, a subvolume of btrfs at once.

use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::mark::Mark;
use crate::host::linux::background::in_background;
use crate::host::linux::files::gone;
use crate::host::linux::locks::Held;
use crate::host::linux::mounts::must_hold_none;
use crate::host::linux::storage::{pool_driver, pool_mount_point};
use crate::host::linux::{Doing, Runner, ToolCommand};
use crate::host::{HostError, StepContext, VolumeAbilities, no_quota, no_volumes};

/// Copying large volumes takes its time.
const TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// The driver of one pool.
pub struct Driver<'a> {
    runner: &'a dyn Runner,
    pool: PathBuf,
    form: Form,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    Directory,
    Btrfs,
}

impl<'a> Driver<'a> {
    /// The driver of an existing pool.
    ///
    /// # Errors
    /// When it does not exist, or keeps no volumes.
    pub fn of(state: &Path, runner: &'a dyn Runner, pool: &str) -> Result<Self, HostError> {
        let form = match pool_driver(state, pool)?.as_str() {
            "dir" => Form::Directory,
            "btrfs" => Form::Btrfs,
            other => return Err(no_volumes(pool, other)),
        };
        Ok(Self { runner, pool: pool_mount_point(state, pool), form })
    }

    /// What it can do.
    pub fn abilities(&self) -> VolumeAbilities {
        let is_btrfs = self.form == Form::Btrfs;
        VolumeAbilities { is_copy_on_write: is_btrfs, has_quotas: is_btrfs }
    }

    /// Makes an empty volume.
    pub async fn create(&self, at: &Path) -> Result<(), HostError> {
        match self.form {
            Form::Directory => std::fs::DirBuilder::new().mode(0o700).create(at).doing("make directory", at),
            Form::Btrfs => {
                self.btrfs(["subvolume", "create", &at.to_string_lossy()]).await?;
                // Nobody else may start programs of an image, with the rights of root, while it is unpacked.
                std::fs::set_permissions(at, PermissionsExt::from_mode(0o700)).doing("close", at)
            }
        }
    }

    /// Makes a volume with what is in another one, of this pool or of another.
    pub async fn copy(&self, from: &Path, to: &Path, context: &StepContext) -> Result<(), HostError> {
        if self.form == Form::Btrfs && from.starts_with(&self.pool) {
            let args = ["subvolume", "snapshot", &*from.to_string_lossy(), &*to.to_string_lossy()];
            return self.btrfs(args).await.map(|_| ());
        }
        self.create(to).await?;
        context.report("copying the files", 0, None);
        let args = ["-a", "--reflink=auto", &format!("{}/.", from.display()), &*to.to_string_lossy()];
        let copied = self.runner.run(ToolCommand::new("cp", args).within(TIMEOUT)).await?;
        copied.checked(&format!("copy `{}`", from.display())).map(|_| ())
    }

    /// Keeps how a volume is now. It appears as a whole; `beside` is where it may be made.
    pub async fn snapshot(
        &self,
        volume: &Path,
        at: &Path,
        beside: &Path,
        context: &StepContext,
    ) -> Result<(), HostError> {
        if self.form == Form::Btrfs {
            let args = ["subvolume", "snapshot", "-r", &*volume.to_string_lossy(), &*at.to_string_lossy()];
            return self.btrfs(args).await.map(|_| ());
        }
        self.copy(volume, beside, context).await?;
        // Its name says that it is whole, and a restore deletes the volume for it.
        self.sync(beside, context).await?;
        std::fs::rename(beside, at).doing("name", at)?;
        self.sync(at, context).await
    }

    /// Removes a volume; that there is none is no error.
    pub async fn remove(&self, at: &Path, context: &StepContext, held: &Held) -> Result<(), HostError> {
        if !at.exists() {
            return Ok(());
        }
        must_hold_none(at)?;
        if self.form == Form::Btrfs {
            // A volume with volumes of its own, as containers can make them, is removed file by file.
            let args = ["subvolume", "delete", &*at.to_string_lossy()];
            if self.runner.run(ToolCommand::new("btrfs", args).within(TIMEOUT)).await?.is_good() {
                return Ok(());
            }
        }
        let (at, held) = (at.to_owned(), held.clone());
        let remove = move |_: &_| {
            let _until_it_is_done = held;
            gone(std::fs::remove_dir_all(&at)).doing("remove", &at)
        };
        in_background(context, "removing the files", remove).await
    }

    /// Has the files of a volume outlast a loss of power, and says so in its mark. A whole disk may take long, and is not waited for.
    pub async fn save(&self, at: &Path, mark: Mark) -> Result<(), HostError> {
        let at = at.to_owned();
        let save = move || {
            let directory = std::fs::File::open(&at).doing("open", &at)?;
            rustix::fs::syncfs(&directory).doing("sync", &at)?;
            Mark { unsaved: None, ..mark }.write(&at)
        };
        if self.form == Form::Btrfs {
            return in_background(&StepContext::detached(), "saving the image", move |_| save()).await;
        }
        let in_time = std::thread::Builder::new().name("saving-files".to_owned()).spawn(move || {
            // Without a mark it is unpacked again after the next start of the machine.
            save().unwrap_or_else(|error| tracing::debug!(%error, "an unpacked image was not saved"));
        });
        in_time.map(drop).map_err(|cause| HostError::passing("save an unpacked image", "IoFailed", cause))
    }

    /// Returns when the files at a place outlast a loss of power. Whatever they were copied from may be removed next.
    pub async fn sync(&self, at: &Path, context: &StepContext) -> Result<(), HostError> {
        let at = at.to_owned();
        let sync = move |_: &_| rustix::fs::syncfs(std::fs::File::open(&at).doing("open", &at)?).doing("sync", &at);
        in_background(context, "saving the files", sync).await
    }

    /// Refuses a size that cannot be kept to, before anything is made.
    pub fn must_limit(&self, size: Option<u64>, doing: &str) -> Result<(), HostError> {
        match size {
            Some(size) if !self.abilities().has_quotas => Err(no_quota(doing, "dir", size)),
            Some(_) | None => Ok(()),
        }
    }

    /// Lets a volume that could hold `before` hold this much from now on.
    pub async fn set_limit(
        &self,
        at: &Path,
        (before, size): (Option<u64>, Option<u64>),
        doing: &str,
    ) -> Result<(), HostError> {
        self.must_limit(size, doing)?;
        let at = at.to_string_lossy();
        match size {
            None if before.is_none() => return Ok(()),
            None => self.btrfs(["qgroup", "limit", "none", &at]).await?,
            Some(size) => {
                self.btrfs(["quota", "enable", &at]).await?;
                self.btrfs(["qgroup", "limit", &size.to_string(), &at]).await?
            }
        };
        Ok(())
    }

    /// How many bytes are in a volume; `None` where nobody counts them.
    pub async fn usage(&self, at: &Path) -> Result<Option<u64>, HostError> {
        if self.form == Form::Directory {
            return Ok(None);
        }
        let args = ["qgroup", "show", "--raw", "-f", &*at.to_string_lossy()];
        // Nobody counts before the first volume has a limit.
        let shown = self.runner.run(ToolCommand::new("btrfs", args)).await?;
        Ok(shown.is_good().then(|| referenced(&shown.stdout)).flatten())
    }

    async fn btrfs<S: Into<String>>(&self, args: impl IntoIterator<Item = S>) -> Result<String, HostError> {
        let command = ToolCommand::new("btrfs", args).within(TIMEOUT);
        let doing = format!("run `{command}`");
        self.runner.run(command).await?.checked(&doing)
    }
}

/// The bytes in the line of a volume: `0/257  16384  16384`, below a heading.
fn referenced(shown: &str) -> Option<u64> {
    let line = shown.lines().find(|line| line.trim_start().starts_with("0/"))?;
    line.split_whitespace().nth(1)?.parse().ok()
}
