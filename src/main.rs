//! The program `seedbed`: parse arguments, run, print the failure, exit.

fn main() -> std::process::ExitCode {
    seedbed_model::program::declare_commit(option_env!("SEEDBED_COMMIT"));
    seedbed_member_commands::main()
}
