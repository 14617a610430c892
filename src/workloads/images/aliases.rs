//! Aliases of images. Each is a field of its image, and goes with it.

use hyper::{HeaderMap, Method};

use super::{catalog, view};
use seedbed_api::{ApiError, ImageAliasEntry};
use seedbed_model::ProjectName;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse, patched};

/// The error for a name that is no alias.
pub fn not_found() -> ApiError {
    ApiError::not_found("Image alias not found")
}

/// Gives an image one more name.
///
/// # Errors
/// 409 when an image has it already, 404 without the image.
pub async fn add(
    server: &ServerCore,
    by: &str,
    project: &ProjectName,
    entry: &ImageAliasEntry,
) -> Result<(), ApiError> {
    let ImageAliasEntry { description, target, name, .. } = entry;
    if name.is_empty() || target.is_empty() {
        return Err(ApiError::bad_request("name and target are required"));
    }
    catalog::edit(server, by, project, |catalog| {
        if catalog.alias(name).is_some() {
            return Err(ApiError::conflict(format!("Alias '{name}' already exists")));
        }
        catalog.image(target)?.aliases.insert(name.clone(), description.clone());
        Ok(())
    })
    .await
}

/// Changes the description of an alias, or the image that it stands for.
///
/// # Errors
/// 404 without the alias or the image, 412 when the alias has changed since it was read.
pub async fn update(
    server: &ServerCore,
    by: &str,
    project: &ProjectName,
    name: &str,
    (headers, method, body): (&HeaderMap, &Method, &[u8]),
) -> Result<(), ApiError> {
    catalog::edit(server, by, project, |catalog| {
        let (target, description) = catalog.alias(name).ok_or_else(not_found)?;
        let now = view::alias(name, &target, &description);
        check_match(headers, &now)?;
        let entry: ImageAliasEntry = if *method == Method::PATCH { patched(&now, body)? } else { parse(body)? };
        if entry.target.is_empty() {
            return Err(ApiError::bad_request("The target field is required"));
        }
        catalog.remove_alias(name);
        catalog.image(&entry.target)?.aliases.insert(name.to_owned(), entry.description);
        Ok(())
    })
    .await
}

/// Gives an alias another name.
///
/// # Errors
/// 404 without the alias, 409 when an image has the new name already.
pub async fn rename(
    server: &ServerCore,
    by: &str,
    project: &ProjectName,
    (from, to): (&str, &str),
) -> Result<(), ApiError> {
    catalog::edit(server, by, project, |catalog| {
        let (target, description) = catalog.alias(from).ok_or_else(not_found)?;
        if catalog.alias(to).is_some() {
            return Err(ApiError::conflict(format!("Alias '{to}' already in use")));
        }
        catalog.remove_alias(from);
        catalog.image(&target)?.aliases.insert(to.to_owned(), description);
        Ok(())
    })
    .await
}

/// Removes an alias. Its image stays.
///
/// # Errors
/// 404 without the alias.
pub async fn remove(server: &ServerCore, by: &str, project: &ProjectName, name: &str) -> Result<(), ApiError> {
    catalog::edit(server, by, project, |catalog| {
        catalog.alias(name).ok_or_else(not_found)?;
        catalog.remove_alias(name);
        Ok(())
    })
    .await
}
