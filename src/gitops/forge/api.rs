//! The calls to a forge. No error contains the token, or a text of the forge.

use std::time::Duration;

use hyper::StatusCode;
use serde_json::Value;

use super::wire::{self, CommitReport, ListedStatus, StatusList};
use crate::secret::{Exec, Resolver, SecretFiles, SecretNames, fetch};
use seedbed_client::{ExternalServer, ExternalServerError};
use seedbed_kinds::source::SourceSpec;
use seedbed_kinds::source::forge::{API_TOKEN, ForgeAddress, ForgeProduct, LINK, PRODUCT};
use seedbed_model::{Config, SecretReference};

/// The time limit of one call.
const CALL_LIMIT: Duration = Duration::from_secs(15);
/// The most pages of one list.
const PAGES_MAX: usize = 40;

/// What only the host of a loop knows about the way to a forge.
pub struct ForgeRoute {
    /// The environment, for a reference to the token.
    pub env: &'static (dyn Fn(&str) -> Option<String> + Send + Sync),
    /// The present server configuration, with its proxies.
    pub settings: Box<dyn Fn() -> Config + Send + Sync>,
}

/// The forge of a source.
pub struct Forge {
    spec: SourceSpec,
    route: ForgeRoute,
}

/// Why a call has failed.
pub struct ForgeError {
    pub message: String,
    /// Whether the forge has refused this commit, so that it may accept calls for others.
    pub is_about_commit: bool,
}

impl From<String> for ForgeError {
    fn from(message: String) -> Self {
        Self { message, is_about_commit: false }
    }
}

impl From<ExternalServerError> for ForgeError {
    fn from(error: ExternalServerError) -> Self {
        let ExternalServerError::Refused { status, .. } = &error else { return error.to_string().into() };
        let advice = match *status {
            StatusCode::UNAUTHORIZED => "; check the token",
            StatusCode::FORBIDDEN => "; check the permissions and the rate limit of the token",
            StatusCode::NOT_FOUND => "; check the address of the API, and that the token may see the repository",
            _ => "",
        };
        let of_commit = [StatusCode::BAD_REQUEST, StatusCode::NOT_FOUND, StatusCode::UNPROCESSABLE_ENTITY];
        Self { message: format!("{error}{advice}"), is_about_commit: of_commit.contains(status) }
    }
}

impl Forge {
    /// The forge that these settings name. Wrong settings fail each call, so that they close a gate.
    pub fn new(spec: SourceSpec, route: ForgeRoute) -> Self {
        Self { spec, route }
    }

    /// Prepares some calls. The token is read anew each time, so that it can be replaced.
    pub(super) async fn open(&self) -> Result<ForgeCalls, ForgeError> {
        let address = ForgeAddress::of_source(&self.spec).map_err(|fault| format!("`{PRODUCT}` {fault}"))?;
        let reference = self.spec.config.value(API_TOKEN).and_then(SecretReference::parse);
        let reference = reference.ok_or_else(|| format!("`{API_TOKEN}` is not a reference"))?;
        // Only users set this reference, so it needs no grant.
        let resolver =
            Resolver { env: self.route.env, names: SecretNames::All, files: SecretFiles::All, exec: Exec::Allowed };
        let token = fetch(reference, &resolver).await.map_err(|why| format!("cannot read `{API_TOKEN}`: {why}"))?;
        Ok(ForgeCalls {
            server: ExternalServer::new(&address.api, &address.authorities)?,
            headers: vec![
                ("authorization", format!("Bearer {}", token.trim())),
                ("accept", "application/json".to_owned()),
                ("content-type", "application/json".to_owned()),
                ("user-agent", "seedbed".to_owned()),
            ],
            settings: (self.route.settings)(),
            link: self.spec.config.value(LINK).map(str::to_owned),
            address,
        })
    }
}

/// A forge with its token. It has no `Debug` for that reason.
pub struct ForgeCalls {
    address: ForgeAddress,
    server: ExternalServer,
    headers: Vec<(&'static str, String)>,
    settings: Config,
    link: Option<String>,
}

impl ForgeCalls {
    pub fn product(&self) -> ForgeProduct {
        self.address.product
    }

    async fn call(&self, path: &str, body: Option<Value>) -> Result<Value, ForgeError> {
        let text = body.map(|body| body.to_string());
        let answer = self.server.call(&self.settings, path, &self.headers, text.as_deref(), CALL_LIMIT).await?;
        serde_json::from_slice(&answer).map_err(|_| self.is_no_forge())
    }

    fn is_no_forge(&self) -> ForgeError {
        format!("{} does not answer like the API of this kind of forge", self.address.api).into()
    }

    /// All entries of a list.
    pub async fn list(&self, list: StatusList, commit: &str) -> Result<Vec<ListedStatus>, ForgeError> {
        let mut all = Vec::new();
        for page in 1..=PAGES_MAX {
            let answer = self.call(&list.path(&self.address, commit, page), None).await?;
            let entries = list.read(self.product(), &answer).ok_or_else(|| self.is_no_forge())?;
            let is_last = wire::is_last_page(self.product(), entries.len());
            all.extend(entries);
            if is_last {
                return Ok(all);
            }
        }
        let message = format!("a commit has more than {PAGES_MAX} pages of statuses");
        Err(ForgeError { message, is_about_commit: true })
    }

    /// The account of the token; `None` if the token may not ask for that.
    pub async fn account(&self) -> Option<String> {
        Some(wire::account_name(self.product(), &self.call("/user", None).await.ok()?))
    }

    pub async fn post(&self, commit: &str, context: &str, report: &CommitReport) -> Result<(), ForgeError> {
        let body = wire::post_body(self.product(), context, report, self.link.as_deref());
        self.call(&wire::post_path(&self.address, commit), Some(body)).await.map(drop)
    }
}
