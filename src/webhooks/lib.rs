//! Webhooks: the leader sends the events of the cluster to HTTP receivers, in order and signed.

mod delivery;
mod message;
mod outbox;
mod retry;
mod routes;
mod status;
mod watched_status;
mod webhook_loop;
mod workload_status;

pub use routes::routes;
pub use status::set_webhook_status;
pub use webhook_loop::WebhookLoop;
