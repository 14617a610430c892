//! Earlier releases: what they stored, and upgrades from their real programs.

mod fixtures;
mod programs;
