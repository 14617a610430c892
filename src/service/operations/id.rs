//! Ids of operations: UUIDs, as LXD's clients expect, that contain the id of the member that runs the operation.
//!
//! Version 8 of RFC 9562 leaves the content to the application: here the first 48 bits are the id of the member, and
//! the other 74 are random. Join tokens, which every member shows as operations, have version 4.

use uuid::{Builder, Uuid};

use seedbed_model::MemberId;

const MEMBER_BYTES: usize = 6;

/// A new id for an operation of this member.
pub fn new_id(member: MemberId) -> String {
    let mut bytes = Uuid::new_v4().into_bytes();
    // The id of a member is the index of a log entry, which stays below 48 bits.
    let [_, _, number @ ..] = member.0.to_be_bytes();
    bytes[..MEMBER_BYTES].copy_from_slice(&number);
    Builder::from_custom_bytes(bytes).into_uuid().to_string()
}

/// The member that runs the operation with this id; `None` for other ids.
pub fn member_of(id: &str) -> Option<MemberId> {
    let id = Uuid::try_parse(id).ok().filter(|id| id.get_version_num() == 8)?;
    let number = &id.as_bytes()[..MEMBER_BYTES];
    Some(MemberId(number.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_names_its_member_and_no_other_id_does() {
        for number in [1, 300, (1 << 48) - 1] {
            let (id, other) = (new_id(MemberId(number)), new_id(MemberId(number)));
            assert_eq!(member_of(&id), Some(MemberId(number)));
            assert_ne!(id, other);
        }
        for id in ["", "x", &Uuid::new_v4().to_string()] {
            assert_eq!(member_of(id), None, "{id}");
        }
    }
}
