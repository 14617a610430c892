//! The notice that a member was removed by force. It is a file, because it outlives the database.

use crate::durable;
use crate::error::failed;
use crate::state_dir::StateDir;
use seedbed_api::ApiError;
use seedbed_model::{MemberName, suggest};

const FILE: &str = "removed.txt";

/// Leaves the notice.
pub fn write(dir: &StateDir, name: &MemberName) -> Result<(), ApiError> {
    let text = format!(
        "{name} was removed from its cluster, and is standalone now. Its containers were stopped.\nIts data is \
         kept in {}: database.removed*, images.removed*, backups.removed*, and the volumes in storage-pools.\nTo \
         join again: `{}` on a member, then `seedbed cluster join TOKEN` here. Old volumes are then kept as \
         NAME.removed-N.\nTo stay alone: delete {FILE} in that directory.\n",
        dir.path("").display(),
        suggest!("cluster add {}", name).plain()
    );
    tracing::error!("{}", text.trim_end().replace('\n', " "));
    durable::write(&dir.path(FILE), &text, 0o600).map_err(failed)
}

/// The notice, if there is one.
pub fn read(dir: &StateDir) -> Result<Option<String>, ApiError> {
    Ok(durable::read(&dir.path(FILE)).map_err(failed)?.map(|text| text.trim_end().to_owned()))
}

/// Removes it.
pub fn clear(dir: &StateDir) -> Result<(), ApiError> {
    durable::remove(&dir.path(FILE)).map_err(failed)
}
