//! `seedbed validate PATH…`: the validation of the files, and the comparison with a running server.

use clap::Args;

use super::against::Against;
use crate::session::Session;
use crate::validate;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::screen::Screen;

/// The arguments of `seedbed validate`.
#[derive(Args, Debug)]
pub struct ValidateAgainstArgs {
    #[command(flatten)]
    files: validate::ValidateArgs,
    #[command(flatten)]
    against: Against,
}

impl ValidateAgainstArgs {
    /// Replaces paths within sites by those sites.
    pub async fn resolve_site(&mut self, screen: Screen) {
        self.files.resolve_site(screen).await;
    }
}

/// Validates, and prints every finding.
///
/// # Errors
/// When there is nothing to read, the cluster cannot be queried, or a report cannot be written.
pub async fn run(
    ValidateAgainstArgs { files, against }: &ValidateAgainstArgs,
    session: &Session,
) -> Result<Exit, Failure> {
    let of_fixes = validate::fixing::run(files, against.place(session).is_some(), session.screen).await?;
    Ok(Exit::worst([check(files, against, session).await?, of_fixes]))
}

async fn check(files: &validate::ValidateArgs, against: &Against, session: &Session) -> Result<Exit, Failure> {
    let compare = async |input: &mut Input| against.check(input, files.is_for_managed_server(), session).await;
    if files.has_sites() {
        return validate::run_sites(files, session.screen, against.place(session).map(|_| compare)).await;
    }
    match against.place(session) {
        Some(_) => validate::run_against(files, session.screen, compare).await,
        None => validate::run(files, session.screen),
    }
}
