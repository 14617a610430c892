//! Member-specific keys that a set declares without a member.

use super::Reader;
use seedbed_model::{Code, Desired, Finding, MemberName};

impl Reader {
    /// Assigns member-specific keys without a member to the member that reads the source, as from its own command line.
    pub(super) fn place_member_keys(&self, desired: &mut Desired) -> Result<(), Vec<Finding>> {
        let reader: MemberName = self.server.replica.node().name.clone();
        let is_movable =
            !self.spec.git.is_empty() && self.server.replica.members().is_ok_and(|members| members.len() > 1);
        let mut findings = Vec::new();
        for (key, declared) in &mut desired.objects {
            if declared.here.is_empty() {
                continue;
            }
            if is_movable {
                let keys: Vec<&str> = declared.here.keys().map(String::as_str).collect();
                let text = format!("{key} has member-specific keys without a member: {}", keys.join(", "));
                let finding = Code::MemberKeyShared.error(text).at(declared.at.clone());
                findings
                    .push(finding.helping(
                        "the leader reads repositories, and any member may lead: write them under `members:`",
                    ));
                continue;
            }
            let own = declared.of(&reader);
            declared.members.insert(reader.clone(), own);
            declared.here = Default::default();
        }
        if findings.is_empty() { Ok(()) } else { Err(findings) }
    }
}
