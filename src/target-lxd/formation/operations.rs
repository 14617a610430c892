//! A server goes on with a bootstrap or a join when its client is gone. Until that ends, its answers contradict each other.

use serde_json::Value;

use seedbed_api::paths::OPERATIONS;
use seedbed_client::{Client, ClientError};

const DESCRIPTIONS: [&str; 2] = ["Creating bootstrap node", "Joining cluster"];

/// Whether the server is in the middle of one.
pub async fn is_forming(client: &Client) -> Result<bool, ClientError> {
    let all: Value = client.get(&format!("{OPERATIONS}?recursion=1")).await?;
    let mut open = ["pending", "running"].into_iter().filter_map(|status| all[status].as_array()).flatten();
    Ok(open.any(|operation| DESCRIPTIONS.iter().any(|it| operation["description"] == *it)))
}

/// Whether the record of a member is that of an unfinished join. The cluster lists a member first, and gives it a group last.
pub fn is_joining(member: &Value) -> bool {
    member.get("groups").is_some_and(|groups| groups.as_array().is_none_or(Vec::is_empty))
}
