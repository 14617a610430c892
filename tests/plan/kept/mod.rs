//! The ids of data, the check of losses, and histories in which data is retired and comes back.

mod acts;
mod cancelled;
mod disks;
mod faults;
mod histories;
mod images;
mod losses;
mod services;
mod site;
