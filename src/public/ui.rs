//! The web page at `/ui`.

pub use seedbed_ui::{Backend, Fields, Page, Visit, act, asset, failure, page, sign_in, signed_out};

/// The addresses of pages.
pub mod links {
    pub use seedbed_ui::links::{EVENTS, HOME, SIGN_IN, SIGN_OUT};
}
