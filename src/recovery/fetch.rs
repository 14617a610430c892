//! Takes a copy of the database from another member.

use std::path::PathBuf;
use std::time::Duration;

use tokio::time::timeout;

use super::archive;
use super::install::Staged;
use super::scratch::Scratch;
use crate::rewrite::members;
use seedbed_api::{ApiError, paths};
use seedbed_client::{BodyReader, Client, body};
use seedbed_membership::state_dir::StateDir;
use seedbed_model::MemberName;
use seedbed_service::{Pair, unreachable};
use seedbed_store::{DatabaseCopy, block_in_place};

const FETCH_LIMIT: Duration = Duration::from_secs(300);

/// The database of `member`, ready to be installed on the one with the certificate `own`.
pub async fn fetch(
    dir: &StateDir,
    own: &Pair,
    member: &MemberName,
    client: &Client,
) -> Result<(Staged, DatabaseCopy), ApiError> {
    let (packed, scratch) = (Scratch::beside(dir)?, Scratch::beside(dir)?);
    let file = timeout(FETCH_LIMIT, download(client, &packed)).await;
    let file = file.map_err(|_| ApiError::unavailable(format!("{member} does not send its database")))??;
    block_in_place(|| {
        let (_, copy) = archive::unpack(&file, &scratch)?;
        let me = members(copy.state()).into_iter().find(|it| it.spec.text("certificate") == own.certificate);
        let me =
            me.ok_or_else(|| ApiError::unavailable(format!("the database of {member} does not list this member")))?;
        let staged = Staged::new(dir, scratch, &copy, me)?;
        Ok((staged, copy))
    })
}

async fn download(from: &Client, to: &Scratch) -> Result<PathBuf, ApiError> {
    let request = hyper::Request::get(paths::DATABASE).body(body(bytes::Bytes::new()));
    let request = request.map_err(|cause| ApiError::failed(cause.to_string()))?;
    let answer = from.download(request).await.map_err(unreachable)?;
    archive::receive(Box::pin(BodyReader::new(answer.into_body())), to).await
}
