//! The program `seedbed-lite`, for CI and laptops. It has no daemon, no SQLite and no Raft.

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use seedbed_lite::{explain, schema, validate};
use seedbed_model::program;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::options::OutputArgs;
use seedbed_terminal::process::{self, exit_codes};
use seedbed_terminal::screen::Screen;

const PROGRAM: &str = env!("CARGO_BIN_NAME");

/// Checks Seedbed manifests and the preseed files of LXD and Incus. To plan and apply, use the full program `seedbed`.
#[derive(Parser)]
#[command(name = PROGRAM, version, arg_required_else_help = true, max_term_width = 110, after_help = exit_codes())]
struct LiteCommandLine {
    #[command(flatten, next_help_heading = "Options of every command")]
    output: OutputArgs,
    #[command(subcommand)]
    verb: LiteVerb,
}

#[derive(Subcommand)]
enum LiteVerb {
    /// Check manifests
    Validate(Box<validate::ValidateArgs>),
    /// Explain a code of a finding, or a configuration key
    Explain(explain::ExplainArgs),
    /// Print the JSON Schema of manifests
    Schema(schema::SchemaArgs),
    #[command(external_subcommand)]
    Other(Vec<String>),
}

fn main() -> ExitCode {
    process::report_panics();
    program::declare_name(PROGRAM);
    match LiteCommandLine::try_parse() {
        Ok(LiteCommandLine { output, verb }) => {
            let screen = output.screen(None);
            run(&verb, screen).unwrap_or_else(|failure| screen.fail(&failure)).into()
        }
        Err(refusal) => process::refuse(&refusal).into(),
    }
}

fn run(verb: &LiteVerb, screen: Screen) -> Result<Exit, Failure> {
    match verb {
        LiteVerb::Validate(args) => validate::run(args, screen),
        LiteVerb::Explain(args) => explain::run(args, screen),
        LiteVerb::Schema(args) => schema::run(args, screen),
        LiteVerb::Other(words) => {
            let word = words.first().map_or("", String::as_str);
            Err(Failure::usage(format!("{PROGRAM} has no command `{word}`: it has validate, explain and schema"))
                .hint("the commands that need a cluster are in the full program: seedbed --help"))
        }
    }
}
