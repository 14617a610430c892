//! The question before a loss that a script has to allow beforehand.

use std::io::IsTerminal as _;

use crate::session::Session;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Goes on with `--yes`, or when a person says so.
///
/// # Errors
/// Otherwise.
pub fn ask(yes: bool, session: &Session) -> Result<(), Failure> {
    let mut answer = String::new();
    if !yes && std::io::stdin().is_terminal() {
        session.screen.print_talk("Do you want to continue? (yes/no): ");
        std::io::stdin().read_line(&mut answer).map_err(|cause| Failure::because("read the answer", &cause))?;
    }
    if yes || answer.trim() == "yes" {
        return Ok(());
    }
    Err(Failure::new(Exit::Refused, "this was not confirmed")
        .untouched("Nothing was changed.")
        .hint("to continue, add --yes"))
}
