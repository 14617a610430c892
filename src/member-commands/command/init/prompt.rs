//! Questions at a terminal. An answer is checked at once, and a wrong one is asked for again.

use std::io;

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// Asks on standard error, and reads standard input. Every question fails when the input ends.
#[derive(Clone, Copy)]
pub struct Prompt(pub Screen);

impl Prompt {
    /// Asks until `fault` finds nothing wrong. An empty answer means `default`.
    pub fn text(
        self,
        question: &str,
        default: &str,
        mut fault: impl FnMut(&str) -> Option<String>,
    ) -> Result<String, Failure> {
        let offer = if default.is_empty() { String::new() } else { format!(" [default={default}]") };
        loop {
            let line = self.line(&format!("{question}{offer}"))?;
            let answer = if line.trim().is_empty() { default } else { line.trim() };
            match fault(answer) {
                Some(fault) => self.reject(&fault),
                None => return Ok(answer.to_owned()),
            }
        }
    }

    /// Asks for yes or no.
    pub fn yes(self, question: &str, default: bool) -> Result<bool, Failure> {
        let fault = |answer: &str| {
            (!matches!(answer.to_lowercase().as_str(), "y" | "yes" | "n" | "no")).then(|| "type yes or no".to_owned())
        };
        let answer = self.text(&format!("{question} (yes/no)"), if default { "yes" } else { "no" }, fault)?;
        Ok(answer.starts_with(['y', 'Y']))
    }

    /// Asks without showing what is typed.
    pub fn secret(self, question: &str) -> Result<String, Failure> {
        let failed = |cause: rustix::io::Errno| Failure::because("hide what is typed", &io::Error::from(cause));
        let before = tcgetattr(io::stdin()).map_err(failed)?;
        let mut hidden = before.clone();
        hidden.local_modes.remove(LocalModes::ECHO);
        hidden.local_modes.insert(LocalModes::ECHONL);
        tcsetattr(io::stdin(), OptionalActions::Now, &hidden).map_err(failed)?;
        let answer = self.line(question);
        tcsetattr(io::stdin(), OptionalActions::Now, &before).map_err(failed)?;
        answer
    }

    /// Says what is wrong with an answer.
    pub fn reject(self, fault: &str) {
        self.0.print_talk(&format!("  {} {fault}\n", self.0.talk.error("invalid:")));
    }

    fn line(self, question: &str) -> Result<String, Failure> {
        self.0.print_talk(&format!("{question}: "));
        let mut line = String::new();
        if io::stdin().read_line(&mut line).map_err(|cause| Failure::because("read the answer", &cause))? == 0 {
            self.0.print_talk("\n");
            return Err(Failure::new(Exit::NoInput, "the question was not answered").untouched("Nothing was changed."));
        }
        Ok(line.trim_end_matches(['\r', '\n']).to_owned())
    }
}
