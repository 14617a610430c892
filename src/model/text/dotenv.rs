//! Reads files of variables in the dotenv format. Nothing is expanded: a value never comes from the environment.

use super::{ciphertext, text_file};

/// The number of a line, and the name and value that begin in it.
pub type VariableLine = (usize, (String, String));

/// The variables of a file, in their order.
///
/// # Errors
/// The number of the first line that is no variable or is encrypted, and why. The line itself may be secret.
pub fn read(text: &str) -> Result<Vec<VariableLine>, (usize, &'static str)> {
    let text = text_file::without_mark(text).replace("\r\n", "\n").replace('\r', "\n");
    let (mut variables, mut rest) = (Vec::new(), text.trim_start());
    let (mut line, mut counted) = (1, 0);
    while !rest.is_empty() {
        let start = text.len() - rest.len();
        line += text[std::mem::replace(&mut counted, start)..start].matches('\n').count();
        rest = match rest.starts_with('#') {
            true => split_line(rest).1,
            false => {
                let (variable, after) = variable(rest).map_err(|why| (line, why))?;
                variables.push((line, variable));
                after
            }
        }
        .trim_start();
    }
    Ok(variables)
}

/// The variable at the start of a text, and the text behind it.
fn variable(text: &str) -> Result<((String, String), &str), &'static str> {
    let (name, _) = split_line(text).0.split_once('=').ok_or("it is not NAME=VALUE")?;
    let written = &text[name.len() + 1..];
    let name = name.strip_prefix("export").filter(|it| it.starts_with([' ', '\t'])).unwrap_or(name).trim();
    if name.is_empty() || name.contains(char::is_whitespace) {
        return Err("it is not NAME=VALUE");
    }
    let start = written.trim_start_matches([' ', '\t']);
    let (value, rest) = match start.chars().next() {
        Some(quote @ ('"' | '\'')) => quoted(&start[1..], quote)?,
        _ => {
            let (line, rest) = split_line(written);
            let end = [" #", "\t#"].iter().filter_map(|comment| line.find(comment)).min().unwrap_or(line.len());
            (line[..end].trim().to_owned(), rest)
        }
    };
    if ciphertext::is_in(&value) { Err(ciphertext::REFUSAL) } else { Ok(((name.to_owned(), value), rest)) }
}

/// A value up to its closing quote, which may be on a later line. Backslashes escape in double quotes only.
fn quoted(text: &str, quote: char) -> Result<(String, &str), &'static str> {
    let (mut value, mut letters) = (String::new(), text.chars());
    while let Some(letter) = letters.next() {
        match letter {
            _ if letter == quote => {
                let (behind, rest) = split_line(letters.as_str());
                let is_end = behind.trim().is_empty() || behind.trim_start().starts_with('#');
                return if is_end { Ok((value, rest)) } else { Err("there is text after its closing quote") };
            }
            '\\' if quote == '"' => match letters.next() {
                Some('n') => value.push('\n'),
                Some('t') => value.push('\t'),
                Some(plain @ ('"' | '\\' | '$')) => value.push(plain),
                other => value.extend(['\\'].into_iter().chain(other)),
            },
            _ => value.push(letter),
        }
    }
    Err("its quote is not closed")
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_read_as_a_shell_reads_them() {
        for line in [
            "A=plain",
            "export A=plain  ",
            "A=UTC # everywhere",
            "A=#fff",
            "A=a#b",
            "A= # nothing",
            "A=\"Front desk\" # quoted",
            "A='$HOME \\n \"x\"'",
            "A=\"a \\\"b\\\" \\$c \\\\ \\d\"",
            "A=\"two\nlines\"",
        ] {
            let script = format!("{line}\nprintf %s \"$A\"");
            let shell = std::process::Command::new("sh").args(["-c", &script]).output().expect("it runs");
            let variable = ("A".to_owned(), String::from_utf8_lossy(&shell.stdout).into_owned());
            for (start, end, number) in [("", "\n", 1), ("\u{feff}", "\r\n", 1), ("# note\n\n", "\r", 3)] {
                let wanted = vec![(number, variable.clone())];
                assert_eq!(read(&format!("{start}{line}\n").replace('\n', end)).as_ref(), Ok(&wanted), "{line}");
            }
        }
    }

    #[test]
    fn a_fault_has_its_line() {
        assert_eq!(read("A=1\n\nsekret\nB=2"), Err((3, "it is not NAME=VALUE")));
        assert_eq!(read("A=1\nB=\"open\nC=3"), Err((2, "its quote is not closed")));
        assert_eq!(read("A='a' b"), Err((1, "there is text after its closing quote")));
    }
}
