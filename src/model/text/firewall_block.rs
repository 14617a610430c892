//! The message of the condition `FirewallDrops`. A stored condition has only text, so this file defines its format.

use std::fmt;

const BEFORE_COMMANDS: &str = "; to open it: ";
const BETWEEN_COMMANDS: &str = " && ";

/// The traffic of a bridge that a firewall drops, and the commands that let it pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirewallBlock {
    /// The chains, each with what it drops.
    pub dropped: String,
    /// The shell commands, in order.
    pub commands: Vec<String>,
}

impl FirewallBlock {
    /// Decodes what `Display` has encoded.
    pub fn decode(message: &str) -> Option<Self> {
        let (dropped, commands) = message.split_once(BEFORE_COMMANDS)?;
        Some(Self {
            dropped: dropped.to_owned(),
            commands: commands.split(BETWEEN_COMMANDS).map(str::to_owned).collect(),
        })
    }
}

impl fmt::Display for FirewallBlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{BEFORE_COMMANDS}{}", self.dropped, self.commands.join(BETWEEN_COMMANDS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_form_is_decoded_and_encoded() {
        let stored = "chain input of ufw drops DHCP; to open it: ufw allow in on br0 && ufw reload";
        let block = FirewallBlock::decode(stored).expect("a block");
        assert_eq!(block.commands, ["ufw allow in on br0", "ufw reload"]);
        assert_eq!(block.to_string(), stored);
    }
}
