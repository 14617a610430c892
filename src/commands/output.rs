//! The outputs of `validate`: text for people, and reports for programs.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use crate::overwrite;
use seedbed_manifest::report::{ReportFormat, ReportedFix, Run, report, report_with_fixes};
use seedbed_manifest::{Colour, render};
use seedbed_model::{decode, printable_json};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::screen::{Palette, Screen};

/// One `--report`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportOption {
    /// `None` for the text that people read.
    pub format: Option<ReportFormat>,
    /// `None` for standard output.
    pub file: Option<PathBuf>,
}

impl FromStr for ReportOption {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (name, file) = match text.split_once('=') {
            Some((name, file)) if !file.is_empty() && file != "-" => (name, Some(PathBuf::from(file))),
            Some((name, _)) => (name, None),
            None => (text, None),
        };
        let format = match name {
            "text" => None,
            name => {
                let known = ReportFormat::ALL.into_iter().find(|format| format.name() == name);
                Some(known.ok_or("the formats are text, json, sarif, github, gitlab and junit")?)
            }
        };
        Ok(Self { format, file })
    }
}

/// Renders findings for the screen and for files, where they are needed.
#[derive(Clone, Copy)]
pub struct Renderer {
    screen: Option<Palette>,
    has_files: bool,
}

/// The findings of one set as text.
pub struct Rendered {
    screen: String,
    file: String,
}

impl Renderer {
    pub fn render(self, input: &Input) -> Rendered {
        let screen = self.screen.map(|palette| input.render(palette)).unwrap_or_default();
        let plain = || render(&input.loaded.findings, &input.sources, Colour::Never);
        Rendered { screen, file: if self.has_files { plain() } else { String::new() } }
    }
}

/// The outputs of a run: the screen after each set, files at the end. A later set may name one of them as its input.
pub struct Outputs<'a> {
    reports: &'a [ReportOption],
    pub screen: Screen,
    /// Whether people read standard output.
    shows_text: bool,
    /// The files of `--report text=FILE`.
    texts: Vec<(&'a Path, File)>,
    /// What they are to get.
    text: String,
}

impl<'a> Outputs<'a> {
    pub fn open(reports: &'a [ReportOption], screen: Screen) -> Result<Self, Failure> {
        refuse_shared_file(reports)?;
        let mut texts = Vec::new();
        for file in reports.iter().filter(|report| report.format.is_none()).filter_map(|report| report.file.as_deref())
        {
            let opened = File::options().write(true).create(true).truncate(false).open(file);
            texts.push((file, opened.map_err(|cause| unwritable(file, &cause))?));
        }
        let mut on_stdout = reports.iter().filter(|report| report.file.is_none()).peekable();
        let shows_text = match on_stdout.peek() {
            None => !screen.format.is_for_programs(),
            Some(_) => on_stdout.any(|report| report.format.is_none()),
        };
        Ok(Self { reports, screen, shows_text, texts, text: String::new() })
    }

    pub fn renderer(&self) -> Renderer {
        Renderer { screen: self.shows_text.then_some(self.screen.data), has_files: !self.texts.is_empty() }
    }

    pub fn show(&mut self, rendered: &Rendered) -> Result<(), Failure> {
        if self.shows_text {
            self.screen.write(&rendered.screen)?;
        }
        self.text += &rendered.file;
        Ok(())
    }

    pub fn write_texts(&self) -> Result<(), Failure> {
        for (path, file) in &self.texts {
            let emptied = if path.is_file() { file.set_len(0) } else { Ok(()) };
            emptied
                .and_then(|()| (&*file).write_all(self.text.as_bytes()))
                .map_err(|cause| unwritable(path, &cause))?;
        }
        Ok(())
    }

    pub fn finish(&self, run: &Run<'_>, fixes: &[ReportedFix]) -> Result<(), Failure> {
        for ReportOption { format, file } in self.reports {
            match (format, file) {
                (None, _) => {}
                // The log of a CI job is shown like a terminal: control characters are escaped.
                (Some(ReportFormat::Github), None) => self.screen.write(&report(ReportFormat::Github, run))?,
                (Some(format), None) => {
                    self.screen.write_exactly(&printable_json(&report_with_fixes(*format, run, fixes)))?
                }
                (Some(format), Some(file)) => {
                    std::fs::write(file, report_with_fixes(*format, run, fixes))
                        .map_err(|cause| unwritable(file, &cause))?;
                }
            }
        }
        let takes_stdout = |report: &ReportOption| report.file.is_none();
        if !self.screen.format.is_for_programs() || self.reports.iter().any(takes_stdout) {
            return Ok(());
        }
        let value = decode::text(&report(ReportFormat::Json, run)).expect("our own report is JSON");
        self.screen.write_value(&value)
    }
}

/// The later of two different reports would replace the earlier one.
fn refuse_shared_file(reports: &[ReportOption]) -> Result<(), Failure> {
    for (at, report) in reports.iter().enumerate() {
        let Some(file) = &report.file else { continue };
        let mut others = reports[..at].iter().filter(|it| it.format != report.format).filter_map(|it| it.file.as_ref());
        if others.any(|other| overwrite::is_same(other, file)) {
            return Err(Failure::usage(format!("two reports would be written to {}", file.display()))
                .hint("give each --report its own file"));
        }
    }
    Ok(())
}

// All steps of a CI job append to one summary.
pub fn append(file: &Path, text: &str) -> Result<(), Failure> {
    let open = File::options().create(true).append(true).open(file);
    open.and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|cause| Failure::because(format!("write the summary {}", file.display()), &cause))
}

fn unwritable(file: &Path, cause: &std::io::Error) -> Failure {
    Failure::because(format!("write the report {}", file.display()), cause)
}
