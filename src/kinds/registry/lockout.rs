//! The input for lockout checks: a planned change, and the addresses of the members that it may cut off.

use std::net::IpAddr;

use seedbed_model::{Key, MemberName, Object};

/// The planned change of one object.
pub struct ObjectChange<'a> {
    /// The object.
    pub key: &'a Key,
    /// The stored object, when it is deleted.
    pub deleted: Option<&'a Object>,
    /// The changes for all members.
    pub shared: Vec<ValueChange<'a>>,
    /// The changes for single members.
    pub own: Vec<(&'a MemberName, Vec<ValueChange<'a>>)>,
}

/// One changed value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueChange<'a> {
    /// The field or the configuration key.
    pub name: &'a str,
    /// The previous value.
    pub before: Option<&'a str>,
    /// The new value.
    pub after: Option<&'a str>,
}

/// A member with its address.
pub struct MemberAddress<'a> {
    /// The member's name.
    pub member: &'a str,
    /// The address.
    pub at: IpAddr,
}
