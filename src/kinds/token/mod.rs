//! Tokens: each admits one client, or a number of members, before it expires. Only a hash of the secret is stored.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::registry::{Handling, KindNames, Prune, Resource, Routes, UnknownFields, lenient};
use seedbed_model::{MemberName, PlacementPolicy, Spec, Timestamp};

/// The kind.
pub struct Token;

/// One token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "token")]
pub struct TokenSpec {
    /// The id of the operation that represents the token in LXD's API.
    pub operation: String,
    /// The member that may join with the token, or a pattern as in [`admits`]; empty in the token of a client.
    pub member: MemberName,
    /// The client that becomes trusted with the token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<InvitedClient>,
    /// SHA-256 of the secret, in hexadecimal. The secret is long and random, so no slower hash is needed.
    pub secret_hash: String,
    /// How many members may join with it after the next one.
    #[serde(default)]
    pub further_uses: u32,
    /// When it was created.
    pub created_at: Timestamp,
    /// When it expires.
    pub expires_at: Timestamp,
    /// The addresses of members that accept the join request.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<String>,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// What the certificate of a client will be. The client itself has no say in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvitedClient {
    /// Its display name.
    pub name: String,
    /// Whether it is restricted to `projects`.
    pub restricted: bool,
    /// Its projects.
    pub projects: Vec<String>,
}

/// Whether a token is for every name that begins like this one: `web-*`, or `*` for any.
pub fn is_pattern(made_for: &str) -> bool {
    made_for.ends_with('*')
}

/// Whether a token that was made for a name or a pattern admits a member of this name.
pub fn admits(made_for: &str, name: &str) -> bool {
    made_for.strip_suffix('*').map_or(made_for == name, |prefix| name.starts_with(prefix))
}

impl Resource for Token {
    type Spec = TokenSpec;

    const WORDS: KindNames = KindNames {
        kind: "token",
        section: "",
        collection: "cluster/tokens",
        noun: "cluster list-tokens",
        spoken: "join token",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const HANDLING: Handling = Handling { prune: Prune::Never, routes: Routes::Own, ..Handling::USUAL };

    fn example(&self) -> Spec {
        let fields = json!({"operation": "x", "member": "node4", "secret_hash": "", "created_at": 0, "expires_at": 1});
        Spec(fields.as_object().cloned().unwrap_or_default())
    }
}
