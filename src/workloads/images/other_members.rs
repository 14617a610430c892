//! Where this member gets images that it does not have: from the other members.

use std::sync::Arc;
use std::time::Duration;

use hyper::Request;
use hyper::header::RANGE;
use tokio::time::timeout;

use seedbed_api::{ApiError, internal};
use seedbed_client::{self as client, BodyReader, Client, ClientError};
use seedbed_host::{ByteStream, Fingerprint, HostError, HostFuture, ImageFiles, ImagePart, ImageSource};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_model::{Key, MemberName, Object, OrderBy as _, ReasonCode};
use seedbed_service::{Channel, Peers, Replica, store_failed};

/// The time limit until a member begins to answer.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// The other members of the cluster.
pub struct OtherMembers {
    /// The replica, which knows who has an image.
    pub replica: Arc<Replica>,
    /// The connections to the members.
    pub peers: Arc<Peers>,
}

impl OtherMembers {
    /// The members that answer, in the order in which they are asked for an image.
    fn clients(&self, image: &Fingerprint) -> Result<Vec<(MemberName, Client)>, ApiError> {
        let (node, liveness) = (self.replica.node(), self.replica.liveness());
        let mut members = self.replica.members()?;
        members.retain(|member| member.key.name != node.name.as_str());
        members.retain(|member| liveness.is_reachable(&MemberName(member.key.name.clone())));
        let keys = node.store.keys(Image::KIND, None).map_err(store_failed)?;
        let named = keys.iter().filter(|key| key.name == image.as_str());
        let images: Vec<Object> = named.filter_map(|key: &Key| node.store.get(key).ok().flatten()).collect();
        members.order_by(|member| order(&member.key.name, node.name.as_str(), &images));
        let client = |member: Object| {
            let client = self.peers.client(member.spec.text("address"), Channel::Calls).ok()?;
            Some((MemberName(member.key.name), client))
        };
        Ok(members.into_iter().filter_map(client).collect())
    }

    async fn find_now(&self, image: &Fingerprint) -> Result<Option<ImageFiles>, HostError> {
        let path = format!("{}/{image}", internal::IMAGES);
        for (member, client) in self.clients(image).map_err(|error| failed(image, error.message))? {
            match client.with_timeout(ANSWER_MAX).get::<ImageFiles>(&path).await {
                Ok(files) => return Ok(Some(files)),
                Err(error) => tracing::debug!(%member, %image, %error, "a member does not have an image"),
            }
        }
        Ok(None)
    }

    async fn read_now(&self, image: &Fingerprint, part: ImagePart, from: u64) -> Result<ByteStream, HostError> {
        let mut last = "no other member answers".to_owned();
        for (member, client) in self.clients(image).map_err(|error| failed(image, error.message))? {
            match open(&client, image, part, from).await {
                Ok(stream) => return Ok(stream),
                Err(error) => last = format!("{member}: {error}"),
            }
        }
        Err(failed(image, last))
    }
}

/// Members that are to have the image come first. Among equals each member begins with another one, so that not all of
/// them ask the same.
fn order(member: &str, me: &str, images: &[Object]) -> (bool, bool, String) {
    let has_it = images.iter().any(|image| image.assigned().any(|(holder, _)| holder.as_str() == member));
    (!has_it, member < me, member.to_owned())
}

async fn open(client: &Client, image: &Fingerprint, part: ImagePart, from: u64) -> Result<ByteStream, ClientError> {
    let part = match part {
        ImagePart::Metadata => "metadata",
        ImagePart::Root => "root",
    };
    let unusable = |cause: String| ClientError::Protocol { target: "this program".to_owned(), cause };
    let request = Request::get(format!("{}/{image}/{part}", internal::IMAGES)).header(RANGE, format!("bytes={from}-"));
    let request = request.body(client::body(bytes::Bytes::new())).map_err(|cause| unusable(cause.to_string()))?;
    let response = timeout(ANSWER_MAX, client.download(request)).await;
    let response = response.map_err(|_| unusable(format!("no answer within {} s", ANSWER_MAX.as_secs())))??;
    Ok(Box::pin(BodyReader::new(response.into_body())))
}

fn failed(image: &Fingerprint, cause: String) -> HostError {
    HostError::transient(format!("get the image {image:.12} from another member"), ReasonCode::ImageMissing, cause)
}

impl ImageSource for OtherMembers {
    fn find<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>> {
        Box::pin(self.find_now(image))
    }

    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream> {
        Box::pin(self.read_now(image, part, from))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_member_begins_with_another_one() {
        let order = |me: &str| {
            let mut members = ["a", "b", "c", "d"].to_vec();
            members.retain(|member| *member != me);
            members.sort_by_key(|member| order(member, me, &[]));
            members.concat()
        };
        assert_eq!([order("a"), order("b"), order("d")], ["bcd", "cda", "abc"]);
    }
}
