//! `seedbed protect KEY…`: protects objects from deletion.

use clap::Args;

use crate::session::{Session, failure};
use seedbed_api::ManageRequest;
use seedbed_kinds::data::DataId;
use seedbed_model::{Key, suggest};
use seedbed_target::Capability;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed protect`.
#[derive(Args, Debug)]
pub struct ProtectArgs {
    /// The objects, as in storage-pool/data or profile/PROJECT:NAME
    #[arg(required = true, value_name = "KEY")]
    keys: Vec<Key>,
    /// Remove the protection
    #[arg(long)]
    off: bool,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &ProtectArgs, session: &Session) -> Result<Exit, Failure> {
    let request = ManageRequest { keys: args.keys.clone(), protect: Some(!args.off), ..ManageRequest::default() };
    session.target().manage(&request).await.map_err(failure)?;
    for key in &args.keys {
        session.screen.say(&match args.off {
            true => format!("{key} can be deleted again"),
            false if !session.can(Capability::EnforcesProtection) && !DataId::applies_to(key) => {
                format!("{key} is protected: Seedbed does not prune it")
            }
            false => format!(
                "{key} is protected: nobody can delete it. To remove the protection: {}",
                suggest!("protect {} --off", key)
            ),
        });
    }
    Ok(Exit::Done)
}
