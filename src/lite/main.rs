//! The program `seedbed-lite`, for CI and laptops. It has no daemon, no SQLite and no Raft.

use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use seedbed_terminal::usage;

use seedbed_commands::global::Global;
use seedbed_commands::session::Session;
use seedbed_commands::{explain, help, schema};
use seedbed_lite::ManifestVerb;
use seedbed_model::program;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::process::{self, exit_codes};
use seedbed_terminal::screen::with_list_options;

const PROGRAM: &str = program::LITE;

/// Validates manifests, and applies them to Seedbed, LXD or Incus. The daemon is in the full program `seedbed`.
#[derive(Parser)]
#[command(name = PROGRAM, version, arg_required_else_help = true, max_term_width = 110, after_help = exit_codes())]
struct LiteCommandLine {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    verb: LiteVerb,
}

#[derive(Subcommand)]
enum LiteVerb {
    #[command(flatten)]
    Manifests(Box<ManifestVerb>),
    /// Explain a finding's code, a configuration key or a field of manifests
    Explain(explain::ExplainArgs),
    /// Print the JSON Schema of manifests
    Schema(schema::SchemaArgs),
    #[command(external_subcommand)]
    Other(Vec<String>),
}

fn main() -> ExitCode {
    process::report_panics();
    program::declare_name(PROGRAM);
    let matches = usage::matches(
        &Vec::from_iter(std::env::args_os()),
        &|| with_list_options(help::explained(LiteCommandLine::command())),
        |all| all,
    );
    match matches.and_then(|matches| Ok((Global::of(&matches)?, LiteVerb::from_arg_matches(&matches)?))) {
        Ok((global, verb)) => {
            global.run(tokio::runtime::Builder::new_current_thread(), async |session| run(verb, session).await).into()
        }
        Err(refusal) => process::refuse(&refusal).into(),
    }
}

async fn run(verb: LiteVerb, session: &Session) -> Result<Exit, Failure> {
    match verb {
        LiteVerb::Manifests(verb) => verb.run(session).await,
        LiteVerb::Explain(args) => explain::run(&args, session.screen),
        LiteVerb::Schema(args) => schema::run(&args, session.screen),
        LiteVerb::Other(words) => {
            let word = words.first().map_or("", String::as_str);
            let hint = usage::command_hint(word).unwrap_or_else(|| {
                "the daemon and the commands for single objects are in the full program: seedbed --help".to_owned()
            });
            Err(Failure::usage(format!("{PROGRAM} has no command `{word}`: see {PROGRAM} --help")).hint(hint))
        }
    }
}
