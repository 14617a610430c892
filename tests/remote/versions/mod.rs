//! What differs between the versions of LXD and Incus.

pub mod round_trip;
mod stand_in;
