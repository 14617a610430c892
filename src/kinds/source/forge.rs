//! The keys with which a source reports on its commits, and waits for the statuses of others.

use std::net::IpAddr;
use std::time::Duration;

use super::{SourceSpec, access};
use crate::registry::Problem;
use seedbed_model::{Code, SecretReference, read_duration};

/// The start of all these keys. Only users may set, change or remove them.
pub const PREFIX: &str = "status.";
/// The program that serves the repository.
pub const PRODUCT: &str = "status.forge";
/// The address of its API, where the address of the repository does not tell it.
pub const API: &str = "status.api";
/// The authorities that vouch for that address, in PEM.
pub const API_AUTHORITIES: &str = "status.ca";
/// A reference to the token for the API.
pub const API_TOKEN: &str = "status.token";
/// The name of the status that the source posts.
pub const CONTEXT: &str = "status.context";
/// How long a commit has to stay converged before its status is a success.
pub const AFTER: &str = "status.after";
/// The statuses that a commit needs before it is applied: `CONTEXT` or `CONTEXT@AUTHOR`, separated by commas.
pub const REQUIRES: &str = "status.requires";

/// The page that the statuses link to.
pub const LINK: &str = "status.url";
/// As the author of a required status, the account of the source's own token.
pub const OWN_ACCOUNT: &str = "(self)";

const ALL: [&str; 8] = [PRODUCT, API, API_AUTHORITIES, API_TOKEN, CONTEXT, AFTER, REQUIRES, LINK];

/// GitHub and GitLab refuse longer contexts.
const CONTEXT_BYTES_MAX: usize = 255;

/// A program that serves repositories, and has statuses for their commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForgeProduct {
    /// Gitea.
    Gitea,
    /// GitHub.
    Github,
    /// GitLab.
    Gitlab,
}

impl ForgeProduct {
    /// The values of [`PRODUCT`].
    pub const WORDS: [&str; 3] = ["gitea", "github", "gitlab"];

    fn named(word: &str) -> Option<Self> {
        let position = Self::WORDS.iter().position(|known| *known == word)?;
        Some([Self::Gitea, Self::Github, Self::Gitlab][position])
    }
}

/// A status that a commit needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequiredStatus {
    /// Its name.
    pub context: String,
    /// The account that has to post it; `None` for any.
    pub author: Option<String>,
}

impl RequiredStatus {
    /// The statuses that a source requires. One that is written wrongly is never met.
    pub fn of_source(spec: &SourceSpec) -> Vec<Self> {
        let entries = spec.config.value(REQUIRES).into_iter().flat_map(entries);
        entries.map(Self::read).collect()
    }

    fn read(text: &str) -> Self {
        match text.rsplit_once('@') {
            Some((context, author)) => {
                Self { context: context.trim().to_owned(), author: Some(author.trim().to_owned()) }
            }
            None => Self { context: text.trim().to_owned(), author: None },
        }
    }

    fn is_complete(&self) -> bool {
        let is_balanced = self.context.matches('(').count() == self.context.matches(')').count();
        is_balanced && !self.context.is_empty() && self.author.as_ref().is_none_or(|author| !author.is_empty())
    }
}

/// Splits a list at its commas, except those in parentheses, which the names of matrix jobs have.
fn entries(text: &str) -> impl Iterator<Item = &str> {
    let mut depth = 0_usize;
    text.split(move |letter: char| {
        match letter {
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
        letter == ',' && depth == 0
    })
}

impl std::fmt::Display for RequiredStatus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.author {
            Some(author) => write!(f, "{}@{author}", self.context),
            None => f.write_str(&self.context),
        }
    }
}

/// How a source reaches the API of its forge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForgeAddress {
    /// What answers there.
    pub product: ForgeProduct,
    /// The root of the API, without a final slash.
    pub api: String,
    /// The path of the repository, such as `ops/site`.
    pub repository: String,
    /// The authorities in PEM; empty for those of the machine.
    pub authorities: String,
}

/// The parts of the address of a repository.
struct RepositoryPlace<'a> {
    /// The origin of its web server; `None` for a file.
    origin: Option<String>,
    steps: Vec<&'a str>,
}

impl<'a> RepositoryPlace<'a> {
    fn of(git: &'a str) -> Self {
        let (scheme, authority, path) = match git.split_once("://") {
            Some((scheme, rest)) => {
                let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
                (scheme, authority, path)
            }
            None => {
                let (authority, path) = git.split_once(':').unwrap_or((git, ""));
                ("ssh", authority, path)
            }
        };
        let origin = match scheme {
            "https" => Some(format!("https://{authority}")),
            "ssh" => Some(format!("https://{}", host_of(authority))),
            _ => None,
        };
        let path = path.trim_end_matches('/');
        let path = path.strip_suffix(".git").unwrap_or(path);
        Self { origin, steps: path.split('/').filter(|step| !step.is_empty()).collect() }
    }
}

/// The host of `user@host:port`. An IPv6 address keeps its brackets.
fn host_of(authority: &str) -> &str {
    let address = authority.rsplit('@').next().unwrap_or(authority);
    match address.rsplit_once(':') {
        Some((host, port)) if !port.contains(']') => host,
        _ => address,
    }
}

impl ForgeAddress {
    /// The forge of a source.
    ///
    /// # Errors
    /// What is missing for that, as the rest of a sentence about [`PRODUCT`].
    pub fn of_source(spec: &SourceSpec) -> Result<Self, String> {
        let product = spec.config.value(PRODUCT).and_then(ForgeProduct::named);
        let product = product.ok_or_else(|| format!("must be one of {}", ForgeProduct::WORDS.join(", ")))?;
        let RepositoryPlace { origin, steps } = RepositoryPlace::of(&spec.git);
        let Some(owner) = steps.len().checked_sub(2) else {
            return Err("needs a repository whose address ends in OWNER/NAME".to_owned());
        };
        let api = match (spec.config.value(API), &origin) {
            (Some(api), _) => api.trim_end_matches('/').to_owned(),
            (None, Some(origin)) => usual_api(product, origin, &steps[..owner]),
            (None, None) => return Err(format!("needs `{API}` for a repository on this machine")),
        };
        // GitLab has groups within groups, so only the address of its API tells where the path of a project begins.
        let first = if product == ForgeProduct::Gitlab && origin.is_some() {
            let of_api = RepositoryPlace::of(&api).steps;
            let above = &of_api[..of_api.len().saturating_sub(2)];
            if steps[..owner].starts_with(above) { above.len() } else { 0 }
        } else {
            owner
        };
        let authorities = spec.config.value(API_AUTHORITIES).or(spec.config.value(access::AUTHORITIES));
        Ok(Self {
            product,
            repository: steps[first..].join("/"),
            api,
            authorities: authorities.unwrap_or_default().to_owned(),
        })
    }
}

/// `above` are the steps of the repository's path before its owner.
fn usual_api(product: ForgeProduct, origin: &str, above: &[&str]) -> String {
    match product {
        ForgeProduct::Gitea => [&[origin], above, &["api/v1"]].concat().join("/"),
        ForgeProduct::Github if origin == "https://github.com" => "https://api.github.com".to_owned(),
        ForgeProduct::Github => format!("{origin}/api/v3"),
        ForgeProduct::Gitlab => format!("{origin}/api/v4"),
    }
}

/// Whether a source has any of these keys.
pub fn is_configured(spec: &SourceSpec) -> bool {
    ALL.iter().any(|key| spec.config.value(key).is_some())
}

/// The name of the status that the source `name` posts. The names of the sites of a repository differ, so they serve as one.
pub fn context(name: &str, spec: &SourceSpec) -> String {
    spec.config.value(CONTEXT).map_or_else(|| format!("seedbed/{name}"), str::to_owned)
}

/// How long a commit has to stay converged.
pub fn time_to_success(spec: &SourceSpec) -> Duration {
    spec.config.value(AFTER).and_then(read_duration).unwrap_or_default()
}

/// The keys that differ between two versions of a source.
pub fn changed_keys(old: &SourceSpec, new: &SourceSpec) -> Vec<&'static str> {
    ALL.into_iter().filter(|key| old.config.value(key) != new.config.value(key)).collect()
}

/// The problems of these keys for the source `name`. No message contains the token.
pub fn problems(name: &str, spec: &SourceSpec) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (key, value) in spec.config.iter().filter(|(key, value)| key.starts_with(PREFIX) && !value.is_empty()) {
        if let Some(fault) = fault(name, spec, key, value) {
            problems.push(Problem::in_value(Code::InvalidServerValue, &["config", key], format!("`{key}` {fault}")));
        }
    }
    problems
}

fn fault(name: &str, spec: &SourceSpec, key: &str, value: &str) -> Option<String> {
    let has = |key: &str| spec.config.value(key).is_some();
    let text = match key {
        _ if !ALL.contains(&key) => return Some(format!("is unknown: a source has {}", ALL.join(", "))),
        _ if spec.git.is_empty() => "is for a source that follows a repository",
        _ if !has(PRODUCT) => return Some(format!("needs `{PRODUCT}`")),
        PRODUCT if !has(API_TOKEN) => return Some(format!("needs `{API_TOKEN}`")),
        PRODUCT if !has(CONTEXT) && !spec.follows_site() => {
            return Some(format!("needs `{CONTEXT}`, a name that no other server uses for its statuses"));
        }
        PRODUCT => return ForgeAddress::of_source(spec).err(),
        API if !is_private_address(value) => "must be https://HOST/PATH; http is for this machine only",
        API_AUTHORITIES if !value.contains("-----BEGIN CERTIFICATE-----") => "must contain certificates in PEM",
        API_TOKEN if SecretReference::parse(value).is_none() => {
            "must be a reference: file:/PATH, env:NAME or exec:PROGRAM"
        }
        CONTEXT if !is_context(value) => {
            return Some(format!(
                "must have at most {CONTEXT_BYTES_MAX} bytes, without `,`, `@`, control characters, or spaces at its ends"
            ));
        }
        LINK if !["https://", "http://"].iter().any(|scheme| value.starts_with(scheme)) || value.contains('@') => {
            "must be an address that begins with https:// or http://, without a user"
        }
        AFTER if read_duration(value).is_none() => "must be a time such as 30s or 30m",
        REQUIRES => return requirement_fault(name, spec),
        _ => return None,
    };
    Some(text.to_owned())
}

fn is_context(text: &str) -> bool {
    let is_reserved = |letter: char| letter.is_control() || letter == ',' || letter == '@';
    text.len() <= CONTEXT_BYTES_MAX && text.trim() == text && !text.contains(is_reserved)
}

fn requirement_fault(name: &str, spec: &SourceSpec) -> Option<String> {
    let required = RequiredStatus::of_source(spec);
    if !required.iter().all(RequiredStatus::is_complete) {
        return Some("must be CONTEXT or CONTEXT@AUTHOR, or several of them with commas".to_owned());
    }
    let own = context(name, spec);
    let is_circular = required.iter().any(|status| status.context == own);
    is_circular.then(|| format!("names `{own}`, which this source posts only after an apply"))
}

/// Whether nobody else can read the token on its way to this address.
fn is_private_address(address: &str) -> bool {
    let Some((scheme, rest)) = address.split_once("://") else { return false };
    let authority = rest.split('/').next().unwrap_or_default();
    let is_plain = |letter: char| letter.is_ascii_graphic() && !"@?#".contains(letter);
    if authority.is_empty() || !rest.chars().all(is_plain) {
        return false;
    }
    let host = host_of(authority).trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    scheme == "https" || scheme == "http" && is_local
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(git: &str, keys: &[(&str, &str)]) -> SourceSpec {
        let usual = [(PRODUCT, "gitea"), (API_TOKEN, "file:/etc/token"), (CONTEXT, "seedbed/production")];
        SourceSpec { git: git.to_owned(), config: usual.iter().chain(keys).copied().collect(), ..SourceSpec::default() }
    }

    #[test]
    fn the_api_follows_from_the_address_of_the_repository() {
        for (product, git, given, wanted) in [
            ("gitea", "https://git.example:3000/ops/site.git", "", "https://git.example:3000/api/v1 ops/site"),
            ("gitea", "https://git.example/gitea/ops/site/", "", "https://git.example/gitea/api/v1 ops/site"),
            ("gitea", "ssh://git@git.example:2222/ops/site", "", "https://git.example/api/v1 ops/site"),
            ("gitea", "file:///srv/git/ops/site.git", "http://[::1]:3/api/v1/", "http://[::1]:3/api/v1 ops/site"),
            ("github", "git@github.com:ops/site.git", "", "https://api.github.com ops/site"),
            ("github", "https://git.example/ops/site", "", "https://git.example/api/v3 ops/site"),
            ("gitlab", "https://git.example/ops/eu/site.git", "", "https://git.example/api/v4 ops/eu/site"),
            ("gitlab", "https://a/lab/ops/eu/site", "https://a/lab/api/v4", "https://a/lab/api/v4 ops/eu/site"),
            ("gitlab", "git@a:ops/eu/site", "https://a/lab/api/v4", "https://a/lab/api/v4 ops/eu/site"),
        ] {
            let spec = source(git, &[(PRODUCT, product), (API, given)]);
            assert!(problems("production", &spec).is_empty(), "{git}");
            let ForgeAddress { api, repository, .. } = ForgeAddress::of_source(&spec).expect(git);
            assert_eq!(format!("{api} {repository}"), wanted);
        }
    }

    #[test]
    fn a_comma_in_parentheses_belongs_to_the_context() {
        let spec = source("https://git.example/ops/site", &[(REQUIRES, "ci (a, b)@bot, staging")]);
        let required: Vec<String> = RequiredStatus::of_source(&spec).iter().map(ToString::to_string).collect();
        assert_eq!(required, ["ci (a, b)@bot", "staging"]);
    }

    #[test]
    fn a_setting_that_would_open_the_gate_or_show_the_token_is_refused() {
        for (key, value, wanted) in [
            ("status.require", "ci", "is unknown"),
            (PRODUCT, "", "needs `status.forge`"),
            (PRODUCT, "bitbucket", "must be one of"),
            (API_TOKEN, "hush-plain", "must be a reference"),
            (API_TOKEN, "", "needs `status.token`"),
            (API, "http://git.example/api/v1", "must be https"),
            (API, "https://ann:hush@git.example/api/v1", "must be https"),
            (CONTEXT, "", "needs `status.context`"),
            (CONTEXT, "a@b", "without `,`"),
            (AFTER, "soon", "must be a time"),
            (REQUIRES, "ci,,staging", "must be CONTEXT"),
            (REQUIRES, "ci@", "must be CONTEXT"),
            (REQUIRES, "ci, seedbed/production@bot", "only after an apply"),
        ] {
            let found = problems("production", &source("https://git.example/ops/site", &[(key, value)]));
            assert!(found.iter().any(|problem| problem.message.contains(wanted)), "{key}: {found:?}");
            assert!(found.iter().all(|problem| !problem.message.contains("hush")), "{found:?}");
        }
    }
}
