//! How much of the API a trusted caller may use.

use std::collections::BTreeSet;

use seedbed_api::ApiError;
use seedbed_kinds::certificate::{CertificateSpec, CertificateUsage};

/// What a trusted caller has access to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccessScope {
    /// The whole API.
    Everything,
    /// What is in these projects, and not the projects themselves.
    Projects(BTreeSet<String>),
    /// The metrics.
    Metrics,
    /// The metrics of the instances in these projects.
    ProjectMetrics(BTreeSet<String>),
}

impl AccessScope {
    /// The scope of a certificate; `None` when it admits no client.
    pub fn of(spec: &CertificateSpec) -> Option<Self> {
        match (spec.usage, spec.restricted) {
            (CertificateUsage::Client, false) => Some(Self::Everything),
            (CertificateUsage::Client, true) => Some(Self::Projects(spec.projects.iter().cloned().collect())),
            (CertificateUsage::Metrics, false) => Some(Self::Metrics),
            (CertificateUsage::Metrics, true) => Some(Self::ProjectMetrics(spec.projects.iter().cloned().collect())),
            // This scope opens nothing. Only the requests of `permission::is_open_to_planner` are admitted beside it.
            (CertificateUsage::Plan, _) => Some(Self::ProjectMetrics(BTreeSet::new())),
            (CertificateUsage::Server, _) => None,
        }
    }

    /// Whether it is less than the whole API.
    pub fn is_restricted(&self) -> bool {
        *self != Self::Everything
    }

    /// Whether it includes a project.
    pub fn includes(&self, project: &str) -> bool {
        match self {
            Self::Everything => true,
            Self::Projects(projects) => projects.contains(project),
            Self::Metrics | Self::ProjectMetrics(_) => false,
        }
    }

    /// The projects that it is restricted to, if it is.
    pub fn projects(&self) -> Option<&BTreeSet<String>> {
        match self {
            Self::Projects(projects) | Self::ProjectMetrics(projects) => Some(projects),
            Self::Everything | Self::Metrics => None,
        }
    }

    /// Refuses a project that it does not include.
    ///
    /// # Errors
    /// 403, whether the project exists or not.
    pub fn require(&self, project: &str) -> Result<(), ApiError> {
        if self.includes(project) {
            return Ok(());
        }
        Err(ApiError::forbidden_because(format!("this certificate has no access to the project {project:?}")))
    }
}
