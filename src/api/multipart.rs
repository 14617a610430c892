//! Bodies of `multipart/form-data` (RFC 7578), read part by part as they come: the files of images may be larger than the
//! memory. Clients send split images so, and get them so.

use std::io;

use bytes::{Buf as _, Bytes, BytesMut};
use memchr::memmem;
use tokio::io::{AsyncRead, AsyncReadExt as _};

/// The content type without its boundary.
pub const FORM: &str = "multipart/form-data";

const CHUNK_BYTES: usize = 64 << 10;
/// The headers of one part.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// RFC 2046, section 5.1.1.
const BOUNDARY_BYTES_MAX: usize = 70;

/// A body with several parts.
pub struct Multipart<R> {
    body: R,
    buffer: BytesMut,
    /// The end of a line and the boundary.
    delimiter: Vec<u8>,
    /// Whether the current part goes on. What stands before the first one counts as a part, too.
    is_in_part: bool,
}

/// What the headers of a part say.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartHead {
    /// The field of the form.
    pub name: String,
    /// The name of the file; empty without one.
    pub filename: String,
}

impl PartHead {
    /// What stands before the part in a body: the boundary, and the headers. `is_first` of the first part.
    pub fn text(&self, boundary: &str, is_first: bool) -> String {
        let quoted = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"");
        format!(
            "{}--{boundary}\r\nContent-Disposition: form-data; name=\"{}\"; filename=\"{}\"\r\n\
             Content-Type: application/octet-stream\r\n\r\n",
            if is_first { "" } else { "\r\n" },
            quoted(&self.name),
            quoted(&self.filename)
        )
    }
}

/// What is at the end of a body, after its last part.
pub fn end_text(boundary: &str) -> String {
    format!("\r\n--{boundary}--\r\n")
}

impl<R: AsyncRead + Unpin> Multipart<R> {
    /// Reads a body of this content type.
    ///
    /// # Errors
    /// When the content type has no boundary.
    pub fn new(content_type: &str, body: R) -> io::Result<Self> {
        let boundary = parameter(content_type, "boundary").unwrap_or_default();
        if boundary.is_empty() || boundary.len() > BOUNDARY_BYTES_MAX {
            return Err(invalid("its content type has no boundary"));
        }
        // The first delimiter begins no line when it stands at the start.
        let buffer = BytesMut::from(&b"\r\n"[..]);
        Ok(Self { body, buffer, delimiter: format!("\r\n--{boundary}").into_bytes(), is_in_part: true })
    }

    /// Goes on to the next part; `None` at the end. What was not read of the current one is passed over.
    ///
    /// # Errors
    /// When the body breaks off, or is no form.
    pub async fn next_part(&mut self) -> io::Result<Option<PartHead>> {
        while self.chunk().await?.is_some() {}
        while self.buffer.len() < 2 {
            self.fill().await?;
        }
        if self.buffer.starts_with(b"--") {
            return Ok(None);
        }
        let end = loop {
            match memmem::find(&self.buffer, b"\r\n\r\n") {
                Some(end) => break end,
                None if self.buffer.len() > HEAD_BYTES_MAX => {
                    return Err(invalid("the headers of a part are too long"));
                }
                None => self.fill().await?,
            }
        };
        let head = self.buffer.split_to(end);
        self.buffer.advance(4);
        self.is_in_part = true;
        Ok(Some(part_head(&String::from_utf8_lossy(&head))))
    }

    /// The next bytes of the current part; `None` at its end.
    ///
    /// # Errors
    /// When the body breaks off.
    pub async fn chunk(&mut self) -> io::Result<Option<Bytes>> {
        while self.is_in_part {
            // The last bytes may be the beginning of a delimiter.
            let found = memmem::find(&self.buffer, &self.delimiter);
            let certain = found.unwrap_or_else(|| (self.buffer.len() + 1).saturating_sub(self.delimiter.len()));
            if certain > 0 {
                return Ok(Some(self.buffer.split_to(certain).freeze()));
            }
            match found {
                Some(_) => {
                    self.buffer.advance(self.delimiter.len());
                    self.is_in_part = false;
                }
                None => self.fill().await?,
            }
        }
        Ok(None)
    }

    async fn fill(&mut self) -> io::Result<()> {
        self.buffer.reserve(CHUNK_BYTES);
        match self.body.read_buf(&mut self.buffer).await? {
            0 => Err(io::Error::new(io::ErrorKind::UnexpectedEof, "it ends before its last part does")),
            _ => Ok(()),
        }
    }
}

fn invalid(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

fn part_head(text: &str) -> PartHead {
    let mut headers = text.lines().filter_map(|line| line.split_once(':'));
    let disposition = headers.find(|(name, _)| name.trim().eq_ignore_ascii_case("content-disposition"));
    let value = |name| disposition.and_then(|(_, value)| parameter(value, name)).unwrap_or_default();
    PartHead { name: value("name"), filename: value("filename") }
}

/// A parameter of a header's value: `a file.tar` of `attachment; filename="a file.tar"`.
pub fn parameter(value: &str, wanted: &str) -> Option<String> {
    let (_, mut rest) = value.split_once(';')?;
    loop {
        let (name, after) = rest.split_once('=')?;
        let (text, next) = match after.trim_start().strip_prefix('"') {
            Some(quoted) => unquoted(quoted)?,
            None => {
                let (text, next) = after.split_at(after.find(';').unwrap_or(after.len()));
                (text.trim().to_owned(), next)
            }
        };
        if name.trim().eq_ignore_ascii_case(wanted) {
            return Some(text);
        }
        rest = next.trim_start().strip_prefix(';')?;
    }
}

/// The text up to the closing quote, and what follows it.
fn unquoted(text: &str) -> Option<(String, &str)> {
    let (mut value, mut letters) = (String::new(), text.char_indices());
    while let Some((at, letter)) = letters.next() {
        match letter {
            '"' => return Some((value, &text[at + 1..])),
            '\\' => value.push(letters.next()?.1),
            letter => value.push(letter),
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As the client of LXD 5.0.2 writes a split image.
    const SENT: &[u8] =
        b"--b0undary\r\nContent-Disposition: form-data; name=\"metadata\"; filename=\"meta.tar.xz\"\r\n\
        Content-Type: application/octet-stream\r\n\r\none\r\n--b0undar\r\n\r\n--b0undary\r\n\
        Content-Disposition: form-data; name=\"rootfs\"; filename=\"a \\\"root\\\"\"\r\n\r\n\r\n--b0undary--\r\n";

    /// Gives a few bytes at a time.
    struct Dripping<'a>(&'a [u8], usize);

    impl AsyncRead for Dripping<'_> {
        fn poll_read(
            mut self: std::pin::Pin<&mut Self>,
            _: &mut std::task::Context<'_>,
            into: &mut tokio::io::ReadBuf<'_>,
        ) -> std::task::Poll<io::Result<()>> {
            let Self(body, step) = *self;
            let (now, later) = body.split_at(step.min(body.len()).min(into.remaining()));
            into.put_slice(now);
            self.0 = later;
            std::task::Poll::Ready(Ok(()))
        }
    }

    async fn parts(body: &[u8], step: usize) -> io::Result<Vec<(PartHead, Vec<u8>)>> {
        let mut form = Multipart::new("multipart/form-data; boundary=b0undary", Dripping(body, step))?;
        let mut parts = Vec::new();
        while let Some(head) = form.next_part().await? {
            let mut content = Vec::new();
            while let Some(chunk) = form.chunk().await? {
                content.extend(chunk);
            }
            parts.push((head, content));
        }
        Ok(parts)
    }

    #[tokio::test]
    async fn parts_are_read_however_they_arrive() {
        let head = |name: &str, filename: &str| PartHead { name: name.to_owned(), filename: filename.to_owned() };
        for step in [1, 2, 3, 7, 50, 10_000] {
            let parts = parts(SENT, step).await.expect("a form");
            let expected = [
                (head("metadata", "meta.tar.xz"), b"one\r\n--b0undar\r\n".to_vec()),
                (head("rootfs", "a \"root\""), Vec::new()),
            ];
            assert_eq!(parts, expected, "{step}");
        }
    }

    #[tokio::test]
    async fn what_breaks_off_or_is_no_form_is_an_error() {
        for end in [0, 5, 40, 130, SENT.len() - 10] {
            assert!(parts(&SENT[..end], 64).await.is_err(), "{end}");
        }
        let endless = [b"--b0undary\r\n".as_slice(), &[b'x'; 4 * HEAD_BYTES_MAX]].concat();
        assert_eq!(parts(&endless, 4096).await.expect_err("refused").kind(), io::ErrorKind::InvalidData);
        assert!(Multipart::new("multipart/form-data", SENT).is_err());
    }

    #[tokio::test]
    async fn what_is_written_is_read() {
        let heads = [("metadata", "meta.tar.xz"), ("rootfs", "a \"root\" \\ of mine")];
        let heads = heads.map(|(name, file)| PartHead { name: name.to_owned(), filename: file.to_owned() });
        let [first, second] = [heads[0].text("b0undary", true), heads[1].text("b0undary", false)];
        let body = [first.as_str(), "one", &second, "two", &end_text("b0undary")].concat();
        let [one, two] = heads;
        let parts = parts(body.as_bytes(), 1000).await.expect("a form");
        assert_eq!(parts, [(one, b"one".to_vec()), (two, b"two".to_vec())]);
    }

    #[test]
    fn parameters_are_quoted_or_not() {
        let value = "inline; filename = \"a;b=c\" ;size=5; Boundary=x y ";
        let found = |name| parameter(value, name);
        assert_eq!(found("filename").as_deref(), Some("a;b=c"));
        assert_eq!((found("size").as_deref(), found("boundary").as_deref()), (Some("5"), Some("x y")));
        assert_eq!((found("name"), parameter("inline", "name"), parameter("a; name=\"x", "name")), (None, None, None));
    }
}
