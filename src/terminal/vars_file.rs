//! Reads a `--vars` file. Release a5b9871b took each value literally, and later ones read the dotenv format.
//!
//! No warning quotes a value, because it may be secret.

use std::collections::BTreeMap;

use seedbed_manifest::Variables;
use seedbed_manifest::env_file::{FileVariables, last_values};
use seedbed_model::dotenv::{self, VariableLine};
use seedbed_model::{Code, CollectMap as _, Finding};

/// The variables, and a warning wherever the two readings differ. A file that is not valid dotenv is read literally.
///
/// # Errors
/// The error of [`dotenv::read`], when neither reading is possible.
pub fn read(file: &str, text: &str) -> Result<(Variables, Vec<Finding>), (usize, &'static str)> {
    match (dotenv::read(text), literal(text)) {
        (Ok(lines), literal) => {
            let FileVariables { variables, mut warnings } = last_values(file, lines);
            let last: BTreeMap<_, _> =
                literal.iter().flatten().map(|(line, (name, value))| (name, (*line, value))).collect_map();
            warnings.extend(last.into_iter().filter_map(|(name, (line, value))| {
                variables.get(name).filter(|read| *read != value).map(|_| both_readings(file, line, name, value))
            }));
            Ok((variables, warnings))
        }
        (Err((line, why)), Some(literal)) => {
            let warning = Code::AmbiguousInput
                .warning(format!("{file}, line {line}: {why}, so all values of the file are read literally, with their quotes and `#`"))
                .helping("to read it as a dotenv file, correct that line, and pass the file with --env-file");
            let FileVariables { variables, warnings: repeated } = last_values(file, literal);
            Ok((variables, [warning].into_iter().chain(repeated).collect()))
        }
        (Err(error), None) => Err(error),
    }
}

/// The name and the text behind `=` of each line; `None` when a line has no name.
fn literal(text: &str) -> Option<Vec<VariableLine>> {
    let lines = (1..).zip(text.trim_start_matches('\u{feff}').lines());
    lines
        .filter(|(_, line)| !line.trim().is_empty() && !line.trim_start().starts_with('#'))
        .map(|(number, line)| {
            let (name, value) =
                line.split_once('=').filter(|(name, _)| !name.trim().is_empty() && !line.contains('\r'))?;
            Some((number, (name.trim().to_owned(), value.to_owned())))
        })
        .collect()
}

fn both_readings(file: &str, line: usize, name: &str, literal: &str) -> Finding {
    let dropped = match literal.trim_start().chars().next() {
        Some('"' | '\'') => "its quotes",
        _ if literal.contains(" #") || literal.contains("\t#") => "the comment that begins with `#`",
        _ => "the white space around it",
    };
    Code::AmbiguousInput
        .warning(format!("{file}, line {line}: the value of {name} is read without {dropped}"))
        .helping(format!("to keep all of the text, enclose it in quotes: {name}='…'"))
        .helping("to read the file as dotenv without this warning, pass it with --env-file")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dotenv_holds_where_it_can_and_each_difference_is_named() {
        for (text, value, warning) in [
            ("A=plain\r\n# note\r\n", "plain", None),
            ("A=plain\rB=2\r", "plain", None),
            ("export A='new'", "new", None),
            ("A=\"two\nlines\"", "two\nlines", None),
            ("B=1\nA=Room #4", "Room", Some("line 2: the value of A is read without the comment")),
            ("A=\"sekret\"", "sekret", Some("without its quotes")),
            ("A= sekret ", "sekret", Some("without the white space")),
            ("A=first\nB=1\nA=last", "last", Some("line 3: A is set again, so its value in line 1 is not used")),
            ("A=same\nA=same", "same", None),
            ("A='90s music", "'90s music", Some("read literally")),
            ("A=Room #4\nC='90s music", "Room #4", Some("line 2: its quote is not closed")),
        ] {
            let (variables, warnings) = read("site.env", text).expect(text);
            assert_eq!((variables["A"].as_str(), warnings.len()), (value, warning.iter().count()), "{text}");
            for (found, wanted) in warnings.iter().zip(warning) {
                assert!(found.message.contains(wanted) && !format!("{found:?}").contains(value), "{found:?}");
            }
        }
        assert_eq!(read("site.env", "A='open\nsekret").err().map(|(line, _)| line), Some(1));
    }
}
