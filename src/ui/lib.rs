//! The web page at `/ui`: templates over what the API answers.
//!
//! The page is a client of the API that runs inside the daemon. It reads and acts through a [`Backend`] in the name of its
//! visitor, so the API's checks and its audit log hold for it. It knows no sockets and no cookies: those are in `http`.
//!
//! Every page is complete as HTML, and has its facts as JSON too. Scripts keep it current, add keys, and run the terminal.

mod actions;
mod assets;
mod backend;
mod budget;
mod instances;
mod layout;
pub mod links;
mod pages;
mod parts;
pub mod terminal;
mod visit;

pub use actions::act;
pub use assets::asset;
pub use backend::Backend;
pub use layout::{Page, failure, sign_in, signed_out};
pub use pages::page;
pub use visit::{Fields, Visit};
