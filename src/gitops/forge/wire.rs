//! The paths and the JSON with which the three forges read and write commit statuses. Pure.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use seedbed_kinds::source::forge::{ForgeAddress, ForgeProduct};

/// The entries that are requested for one page.
const PAGE_SIZE: usize = 100;
/// GitHub refuses longer descriptions.
const DESCRIPTION_CHARS_MAX: usize = 140;

/// The state of a commit at a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitState {
    Pending,
    Success,
    Failure,
    /// A later commit came before the result. Only GitLab has a state for that; elsewhere it stays pending.
    Replaced,
}

impl CommitState {
    pub fn word(self, product: ForgeProduct) -> &'static str {
        let is_gitlab = product == ForgeProduct::Gitlab;
        match self {
            Self::Replaced if is_gitlab => "canceled",
            Self::Failure if is_gitlab => "failed",
            Self::Pending | Self::Replaced => "pending",
            Self::Success => SUCCESS,
            Self::Failure => "failure",
        }
    }
}

/// The only state that opens a gate. All forges have this word for it.
pub const SUCCESS: &str = "success";

/// The description of a commit that a person has rolled back. Gates know it by this text.
pub const ROLLED_BACK: &str = "Was rolled back by a person";

/// What a site says about a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitReport {
    pub state: CommitState,
    pub description: String,
}

impl CommitReport {
    pub fn new(state: CommitState, description: &str) -> Self {
        let mut description = seedbed_model::printable(description).into_owned();
        if description.chars().count() > DESCRIPTION_CHARS_MAX {
            description = description.chars().take(DESCRIPTION_CHARS_MAX - 1).chain(['…']).collect();
        }
        Self { state, description }
    }
}

/// A status as a forge lists it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedStatus {
    /// A later status has a larger one.
    pub id: u64,
    pub context: String,
    /// The word of the forge.
    pub state: String,
    pub description: String,
    /// Empty if the forge names none.
    pub author: String,
}

/// The status with this context that counts: the last one, or the last one of an author.
pub fn latest<'a>(all: &'a [ListedStatus], context: &str, author: Option<&str>) -> Option<&'a ListedStatus> {
    let is_by_author = |status: &ListedStatus| {
        author.is_none_or(|author| !author.is_empty() && status.author.eq_ignore_ascii_case(author))
    };
    all.iter().filter(|status| status.context == context && is_by_author(status)).max_by_key(|status| status.id)
}

/// A list that a commit has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusList {
    Statuses,
    /// The results of GitHub's Actions and apps.
    CheckRuns,
}

fn repository_path(address: &ForgeAddress) -> String {
    match address.product {
        ForgeProduct::Gitea | ForgeProduct::Github => format!("/repos/{}", address.repository),
        ForgeProduct::Gitlab => {
            let project = percent_encoding::percent_decode_str(&address.repository).decode_utf8_lossy();
            format!("/projects/{}", utf8_percent_encode(&project, NON_ALPHANUMERIC))
        }
    }
}

impl StatusList {
    /// The path of a page, counted from 1.
    pub fn path(self, address: &ForgeAddress, commit: &str, page: usize) -> String {
        let repository = repository_path(address);
        let size = format!("per_page={PAGE_SIZE}&page={page}");
        match (self, address.product) {
            (Self::CheckRuns, _) => format!("{repository}/commits/{commit}/check-runs?{size}"),
            // Gitea's usual order is by the second, so equal times could move an entry between two pages.
            (Self::Statuses, ForgeProduct::Gitea) => {
                format!("{repository}/commits/{commit}/statuses?sort=highestindex&limit={PAGE_SIZE}&page={page}")
            }
            (Self::Statuses, ForgeProduct::Github) => format!("{repository}/commits/{commit}/statuses?{size}"),
            (Self::Statuses, ForgeProduct::Gitlab) => {
                format!("{repository}/repository/commits/{commit}/statuses?all=true&{size}")
            }
        }
    }

    /// The entries of a page; `None` if the answer is no such list.
    pub fn read(self, product: ForgeProduct, page: &Value) -> Option<Vec<ListedStatus>> {
        match self {
            Self::Statuses => page.as_array()?.iter().map(|entry| status_of(product, entry)).collect(),
            Self::CheckRuns => page["check_runs"].as_array()?.iter().map(check_run_of).collect(),
        }
    }
}

/// Whether no page follows one with so many entries. Gitea's administrator may have chosen smaller pages.
pub fn is_last_page(product: ForgeProduct, entries: usize) -> bool {
    entries == 0 || entries < PAGE_SIZE && product != ForgeProduct::Gitea
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn status_of(product: ForgeProduct, entry: &Value) -> Option<ListedStatus> {
    let (context, state, author) = match product {
        ForgeProduct::Gitea => (&entry["context"], &entry["status"], &entry["creator"]),
        ForgeProduct::Github => (&entry["context"], &entry["state"], &entry["creator"]),
        ForgeProduct::Gitlab => (&entry["name"], &entry["status"], &entry["author"]),
    };
    Some(ListedStatus {
        id: entry["id"].as_u64()?,
        context: text(context),
        state: state.as_str()?.to_owned(),
        description: text(&entry["description"]),
        author: account_name(product, author),
    })
}

/// The author is named as in a status of that app, so that no user can have its name.
fn check_run_of(entry: &Value) -> Option<ListedStatus> {
    Some(ListedStatus {
        id: entry["id"].as_u64()?,
        context: text(&entry["name"]),
        state: entry["conclusion"].as_str().unwrap_or("pending").to_owned(),
        description: String::new(),
        author: format!("{}[bot]", text(&entry["app"]["slug"])),
    })
}

/// The name in the JSON of an account.
pub fn account_name(product: ForgeProduct, account: &Value) -> String {
    text(&account[if product == ForgeProduct::Gitlab { "username" } else { "login" }])
}

/// The path to which a status is posted.
pub fn post_path(address: &ForgeAddress, commit: &str) -> String {
    format!("{}/statuses/{commit}", repository_path(address))
}

/// The JSON of that call.
pub fn post_body(product: ForgeProduct, context: &str, report: &CommitReport, link: Option<&str>) -> Value {
    let field = if product == ForgeProduct::Gitlab { "name" } else { "context" };
    let mut body = json!({ field: context, "state": report.state.word(product), "description": report.description });
    if let Some(link) = link {
        body["target_url"] = link.into();
    }
    body
}

/// Whether a report says anything that the last status of its site does not.
pub fn is_change(product: ForgeProduct, last: &ListedStatus, report: &CommitReport) -> bool {
    let is_open = matches!(report.state, CommitState::Pending | CommitState::Replaced);
    // A loop that starts again applies its commit again, and that must not close the gates of other sites.
    if is_open && last.state == SUCCESS {
        return false;
    }
    // GitLab refuses to change only the description of a pending status.
    let is_fixed = product == ForgeProduct::Gitlab && report.state == CommitState::Pending;
    last.state != report.state.word(product) || last.description != report.description && !is_fixed
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(id: u64, state: &str, author: &str) -> ListedStatus {
        let context = "staging".to_owned();
        ListedStatus { id, context, state: state.to_owned(), author: author.to_owned(), description: "old".to_owned() }
    }

    #[test]
    fn another_writer_cannot_overrule_the_required_author() {
        let all = [status(3, "success", "eve"), status(1, "success", "bot"), status(2, "failure", "Bot")];
        let state = |author| latest(&all, "staging", author).map(|status| status.state.as_str());
        assert_eq!([state(Some("bot")), state(None), state(Some("ann"))], [Some("failure"), Some("success"), None]);
        assert_eq!(latest(&[status(1, "success", "")], "staging", Some("")), None);
    }

    #[test]
    fn only_differences_are_posted() {
        for (product, last, state, description, wanted) in [
            (ForgeProduct::Gitea, "success", CommitState::Success, "old", false),
            (ForgeProduct::Gitea, "success", CommitState::Pending, "new", false),
            (ForgeProduct::Gitea, "success", CommitState::Failure, "old", true),
            (ForgeProduct::Gitea, "pending", CommitState::Pending, "new", true),
            (ForgeProduct::Gitlab, "pending", CommitState::Pending, "new", false),
            (ForgeProduct::Gitlab, "pending", CommitState::Replaced, "new", true),
            (ForgeProduct::Gitlab, "failed", CommitState::Failure, "old", false),
        ] {
            let report = CommitReport::new(state, description);
            assert_eq!(is_change(product, &status(1, last, "bot"), &report), wanted, "{product:?} {last} {state:?}");
        }
    }

    #[test]
    fn a_long_description_is_cut() {
        let description = CommitReport::new(CommitState::Failure, &"ä".repeat(141)).description;
        assert_eq!(description, "ä".repeat(139) + "…");
    }
}
