//! Tests of the store as a whole. Rules of the log are tested in `transition.rs`.

mod kit;
mod world;

mod audit;
mod cluster;
mod disk;
mod golden;
mod hand_over;
mod joint;
mod large;
mod learners;
mod levels;
mod log_match;
mod placements;
mod random;
mod slow_commits;
mod suite;
mod transition;
mod waves;
