//! Webhooks and their status.

use seedbed_api::ApiError;
use seedbed_kinds::webhook::{Webhook, WebhookStatus};
use seedbed_model::{Expect, Object, ProjectName, Revision, Version};
use seedbed_service::commit::commit_once;
use seedbed_service::error::store_failed;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records;
use seedbed_service::server::ServerCore;
use seedbed_store::Store;

pub fn find(store: &Store, name: &str) -> Result<Object, ApiError> {
    ObjectPath::new(&Webhook, ProjectName::default(), name).object(store)
}

/// The stored status of a webhook; the default before the first message.
pub fn webhook_status(store: &Store, name: &str) -> Result<WebhookStatus, ApiError> {
    match store.get(&WebhookStatus::key(name)).map_err(store_failed)? {
        Some(object) => records::typed(&object),
        None => Ok(WebhookStatus::default()),
    }
}

/// Stores the status of a webhook if the stored one still has the version `before`, so that a later one of another
/// leader is not overwritten.
///
/// # Errors
/// When the cluster takes no writes, or when the webhook or its status has changed meanwhile.
pub async fn set_webhook_status(
    server: &ServerCore,
    webhook: &Object,
    before: Option<Version>,
    status: &WebhookStatus,
) -> Result<Revision, ApiError> {
    let key = WebhookStatus::key(&webhook.key.name);
    let expect = vec![records::unchanged(webhook), Expect::at(key.clone(), before)];
    let record = records::record(key, records::spec_of(status)?);
    commit_once(server, "webhooks", (expect, vec![record])).await
}
