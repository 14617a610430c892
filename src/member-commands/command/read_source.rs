//! `seedbed read-source MEMORY_BYTES PROCESSOR_S`: the child process in which the daemon parses the manifests of a
//! source.
//!
//! It is not for people: no help, completion or manual names it. It starts before anything else of this program: no
//! runtime, no threads, no files. `seedbed_gitops::handed` is the protocol of its standard input and output.

use std::ffi::OsString;
use std::io;

use seedbed_gitops::child_protocol;
use seedbed_linux::{Bounds, confine};
use seedbed_terminal::exit::Exit;

/// Its name.
const NAME: &str = "read-source";

/// Parses one set, if the arguments of this process are those of `read-source`.
pub fn run_if_requested(arguments: impl IntoIterator<Item = OsString>) -> Option<Exit> {
    let words: Vec<OsString> = arguments.into_iter().skip(1).take(4).collect();
    if words.first()? != NAME {
        return None;
    }
    Some(match read(&words[1..]) {
        Ok(()) => Exit::Done,
        Err(cause) => {
            eprintln!("{cause}");
            Exit::Failed
        }
    })
}

fn read(words: &[OsString]) -> io::Result<()> {
    let number = |word: &OsString| word.to_str()?.parse::<u64>().ok();
    let bounds = match words {
        [memory, processor] => number(memory).zip(number(processor)),
        _ => None,
    };
    let (memory_bytes, processor_s) = bounds.ok_or_else(|| {
        io::Error::other("the daemon runs this by itself: seedbed read-source MEMORY_BYTES PROCESSOR_S")
    })?;
    confine(Bounds { memory_bytes, processor_s })?;
    child_protocol::serve(&mut io::stdin().lock(), io::stdout())
}
