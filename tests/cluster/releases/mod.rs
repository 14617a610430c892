//! What earlier releases have stored and accepted, and upgrades from their programs.

mod dormant;
mod fixtures;
mod inputs;
mod programs;
mod services;
mod unfinished;
