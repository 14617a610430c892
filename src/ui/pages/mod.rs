//! The pages. Each reads what it shows, and then renders it without any further effect.

mod backups;
mod confirmation;
mod drift;
mod health;
mod history;
mod hosts;
mod instance;
mod kept;
mod matrix;
mod members;
mod object;
mod overview;
mod plans;
mod replicas;
mod sources;
mod states;
mod terminal;
mod upgrade;
mod workloads;

use super::layout::Page;
use super::visit::Visit;
use seedbed_api::ApiError;

/// The page that a visitor asks for.
///
/// # Errors
/// 404 for a path without a page, and the refusals of the API.
pub async fn page(visit: &Visit) -> Result<Page, ApiError> {
    match visit.path.split_once('/').unwrap_or((visit.path.as_str(), "")) {
        ("", "") => overview::page(visit).await,
        ("members", name) => members::page(visit, name).await,
        ("objects", key) => object::page(visit, key).await,
        ("instances", "") => workloads::instances(visit).await,
        ("volumes", "") => workloads::volumes(visit).await,
        ("plans", "") => plans::list(visit).await,
        ("plans", name) => plans::saved(visit, name).await,
        ("drift", "") => drift::page(visit).await,
        ("history", "") => history::timeline(visit).await,
        ("history", revision) => history::apply(visit, number(revision)?).await,
        ("back", revision) => plans::back(visit, number(revision)?).await,
        ("sources", "") => sources::list(visit).await,
        ("sources", name) => sources::page(visit, name).await,
        ("terminal", key) => terminal::page(visit, key).await,
        ("terminal-end", operation) => terminal::end(visit, operation).await,
        ("upgrade", "") => upgrade::page(visit).await,
        _ => Err(ApiError::not_found("there is no such page")),
    }
}

fn number(text: &str) -> Result<u64, ApiError> {
    text.parse::<u64>().map_err(|_| ApiError::not_found("there is no such revision"))
}
