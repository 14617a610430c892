//! `seedbed drift --write`: puts the values that were changed by hand into the files.

mod changes;
mod report;
mod target_layer;

use clap::Args;

use super::DeclaredSet;
use crate::command::export;
use crate::editing;
use crate::session::{Session, failure};
use changes::BothSides;
use report::WriteReport;
use seedbed_api::{DriftItem, DriftReport};
use seedbed_manifest::edit::wanted::WritableSet;
use seedbed_manifest::edit::write_back::write_back;
use seedbed_manifest::{Options, Source};
use seedbed_model::ClusterState;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
pub use target_layer::TargetLayer;

/// The options of `seedbed drift` that edit files.
#[derive(Args, Debug)]
pub struct WriteArgs {
    /// Put the changed values into the files, with overlays into the last one; secrets are never written
    #[arg(long, conflicts_with_all = ["adopt", "put_back"])]
    pub write: bool,
    /// With --write: also take the keys, devices and objects that were added by hand
    #[arg(long, requires = "write")]
    undeclared: bool,
    /// With --write: print the edits as a diff, and change no file
    #[arg(long, requires = "write")]
    dry_run: bool,
}

/// Edits the files for a report. The exit code says whether they lack anything afterwards.
pub async fn run(
    args: &WriteArgs,
    (set, layer): (&DeclaredSet, &TargetLayer),
    drift: &DriftReport,
    session: &Session,
) -> Result<Exit, Failure> {
    let reply = export::read_all(session).await?;
    let objects = reply.objects.iter().map(|object| (object.key.clone(), object.clone())).collect();
    let mut state = ClusterState { revision: reply.revision, objects };
    let mut export = export::exported(reply);
    let desired = &set.input.loaded.desired;
    let respelled = session.target().as_stored(desired);
    session.target().complete_read(&respelled, &mut state, &mut export.desired).map_err(failure)?;
    let items: Vec<&DriftItem> = drift.unexpected().collect();
    let sides = BothSides { desired, respelled: &respelled, state: &state, export: &export };
    let wanted = sides.changes(&items, args.undeclared);
    let variables = set.input.reading.variables.as_ref();
    let load = |layers: Vec<Vec<Source>>| {
        let mut input = Input::of_layers(layers, variables.cloned(), &Options::default());
        session.adapt(&mut input);
        input.loaded
    };
    let layers = set.input.layers();
    let shared_files = layer.shared_files(&layers);
    let writable = WritableSet {
        layers: &layers,
        variables,
        directory: layer.directory(),
        shared_files: &shared_files,
        load: &load,
    };
    let written = write_back(&writable, &wanted.changes);
    if !args.dry_run {
        editing::write(&written.files)?;
        layer.check_read(&written.files)?;
    }
    let report = WriteReport::new(wanted, written, args.dry_run);
    report.show(session.screen)?;
    if !session.screen.format.is_for_programs() {
        super::say_unsettled(drift, session.screen);
        session.screen.say(&report.summary(&set.how_to_apply));
        super::repairs::warn(&report.keys(), desired, &state, session).await;
    }
    Ok(if report.has_differences() {
        Exit::Changes
    } else if drift.unknown.is_empty() {
        Exit::Done
    } else {
        Exit::NotConverged
    })
}
