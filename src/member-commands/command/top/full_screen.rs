//! The alternate screen of the terminal. ratatui writes only the cells that have changed.

use std::io;

use ansi_to_tui::IntoText as _;
use ratatui::DefaultTerminal;

use seedbed_model::suggest;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{clipped, for_terminal};

/// The terminal while `top` runs. All is as before when this is dropped.
pub struct FullScreen(DefaultTerminal);

impl FullScreen {
    pub fn enter() -> Result<Self, Failure> {
        ratatui::try_init().map(Self).map_err(|cause| failed(&cause))
    }

    /// Draws the lines that `layout` makes for the columns and rows of the terminal.
    pub fn draw(&mut self, layout: impl FnOnce((u16, u16)) -> Vec<String>) -> Result<(), Failure> {
        let drawn = self.0.try_draw(|frame| {
            let area = frame.area();
            let safe = |line: &String| for_terminal(&clipped(line, area.width.into()));
            let lines: Vec<String> = layout((area.width, area.height)).iter().map(safe).collect();
            frame.render_widget(lines.join("\n").into_text().map_err(io::Error::other)?, area);
            io::Result::Ok(())
        });
        drawn.map(drop).map_err(|cause| failed(&cause))
    }
}

impl Drop for FullScreen {
    fn drop(&mut self) {
        let _the_terminal_may_be_gone = ratatui::try_restore();
    }
}

fn failed(cause: &io::Error) -> Failure {
    Failure::because("use the terminal", cause).hint(format!("print the status instead: {}", suggest!("status")))
}
