//! What differs between the versions of LXD and Incus.

mod round_trip;
mod stand_in;
