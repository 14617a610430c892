//! The words of a command line, and the one function that quotes them for a shell.

use std::fmt::Display;

/// Builds [`ShellWords`] from fixed words. Each `{}` in them takes a value, which is quoted, or other [`ShellWords`].
///
/// ```
/// let words = seedbed_model::words!("git -C {} status", "my site");
/// assert_eq!(words.line(), "git -C 'my site' status");
/// ```
#[macro_export]
macro_rules! words {
    ($template:literal $(, $argument:expr)* $(,)?) => {{
        const _: () = assert!(
            $crate::ShellWords::gaps_in($template) == <[&str]>::len(&[$(stringify!($argument)),*]),
            "each gap of a command takes one argument"
        );
        $crate::ShellWords::filled($template, &[$({
            use $crate::ShellArgument as _;
            (&$argument).shell_words()
        }),*])
    }};
}

/// A part of a command line. It has no `Display`, so that it is neither quoted twice nor put into a command by `format!`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShellWords(Vec<String>);

/// What can fill a gap of [`words!`](crate::words).
pub trait ShellArgument {
    /// The words for the gap.
    fn shell_words(&self) -> ShellWords;
}

impl<T: Display + ?Sized> ShellArgument for T {
    fn shell_words(&self) -> ShellWords {
        ShellWords(vec![quoted(&self.to_string())])
    }
}

impl ShellArgument for ShellWords {
    fn shell_words(&self) -> ShellWords {
        self.clone()
    }
}

/// The text as one word of a POSIX shell.
fn quoted(text: &str) -> String {
    // A NUL is all that shlex refuses, and no argument can have one.
    let text = text.replace('\0', "\u{fffd}");
    shlex::try_quote(&text).map(String::from).unwrap_or_default()
}

impl ShellWords {
    /// One word for each value.
    pub fn each(values: impl IntoIterator<Item = impl Display>) -> Self {
        Self(values.into_iter().map(|value| quoted(&value.to_string())).collect())
    }

    /// The words of a fixed text, such as the noun `storage volume`.
    pub fn fixed(text: &'static str) -> Self {
        Self::filled(text, &[])
    }

    /// The fixed words of `template`, with the arguments in its gaps. [`words!`](crate::words) also checks their number.
    pub fn filled(template: &'static str, arguments: &[Self]) -> Self {
        let mut arguments = arguments.iter();
        let mut words = Vec::new();
        for pattern in template.split_whitespace() {
            if pattern == "{}" {
                words.extend(arguments.next().into_iter().flat_map(|argument| argument.0.iter().cloned()));
                continue;
            }
            // A shell joins adjacent parts, as in `KEY='a value'`.
            let mut parts = pattern.split("{}");
            let mut word = parts.next().unwrap_or_default().to_owned();
            for part in parts {
                word.extend(arguments.next().map(Self::line));
                word.push_str(part);
            }
            words.push(word);
        }
        Self(words)
    }

    /// How many gaps a template has.
    pub const fn gaps_in(template: &str) -> usize {
        let mut rest = template.as_bytes();
        let mut gaps = 0;
        while let [first, others @ ..] = rest {
            if *first == b'{' {
                assert!(matches!(others, [b'}', ..]), "a gap of a command has no name and no format");
                gaps += 1;
            }
            rest = others;
        }
        gaps
    }

    /// The text that is typed. For a command of Seedbed, use [`suggest!`](crate::suggest).
    pub fn line(&self) -> String {
        self.0.join(" ")
    }

    pub(super) fn first(&self) -> Option<&str> {
        self.0.first().map(String::as_str)
    }

    /// The same with further options. They stand before a `--`, after which all words belong to another program.
    pub(super) fn with_options(&self, options: Self) -> Self {
        let mut words = self.0.clone();
        let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
        words.splice(end..end, options.0);
        Self(words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_each_argument_as_it_was_given() {
        for value in ["lxd", "https://[::1]:8443", "/run/my dir/it's $HOME", "", "a; b `c` {} *", "東京", "a\nb", "~"]
        {
            let script = crate::words!("printf '<%s>' {} key={}", value, value).line();
            let shell = std::process::Command::new("sh").args(["-c", &script]).output().expect("it runs");
            assert_eq!(String::from_utf8_lossy(&shell.stdout), format!("<{value}><key={value}>"));
        }
    }

    #[test]
    fn names_keys_and_addresses_need_no_quotes() {
        let words = ShellWords::each(["web-1", "volume/data/home@node1", "https://10.0.0.1:8443", "../a_b.yaml"]);
        assert_eq!(words.line(), "web-1 volume/data/home@node1 https://10.0.0.1:8443 ../a_b.yaml");
    }

    #[test]
    fn words_in_a_gap_are_quoted_once_and_none_leave_no_space() {
        let paths = ShellWords::each(["my site", "base"]);
        let borrowed = &paths;
        let words = crate::words!("apply {} {} --yes", borrowed, ShellWords::default());
        assert_eq!(words.line(), "apply 'my site' base --yes");
    }
}
