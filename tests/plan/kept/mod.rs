//! The ids of data, the check of losses, and histories in which data is retired and comes back.

mod histories;
mod losses;
mod site;
