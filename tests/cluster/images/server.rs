//! A simplestreams server in the network of a laboratory. It has the names of the public ones, and is as awkward as their
//! mirrors: files are behind a redirect, and each download breaks off once.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsFd as _;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use data_encoding::HEXLOWER;
use flate2::Compression;
use flate2::read::GzEncoder;
use parking_lot::Mutex;
use rustix::thread::move_into_link_name_space;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use seedbed_test_support::lab::Namespace;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::lab::Lab;

/// The names under which the machines find it.
const NAMES: [&str; 3] = ["images.linuxcontainers.org", "cloud-images.ubuntu.com", "own.test"];

/// The server, on the first machine. It is also a proxy to itself, on the same port.
pub struct ImageServer {
    /// What it serves, and what it was asked.
    pub content: Arc<Mutex<Content>>,
    /// The file with its certificate.
    pub certificate: String,
    /// A script that runs a program with these names, and with this certificate as the only authority.
    pub trusting: String,
}

#[derive(Default)]
pub struct Content {
    pub products: Value,
    pub files: BTreeMap<String, Vec<u8>>,
    /// How often the download of a root has begun.
    pub n_downloads: usize,
    pub is_down: bool,
    /// While this is set, files come at 10 kB a second.
    pub is_slow: bool,
    /// How often the stream was sent, and how often of these compressed.
    pub n_streams: (usize, usize),
    /// What the next requests for a path that ends so get instead of their answer.
    pub faults: VecDeque<(&'static str, Fault)>,
}

/// A way in which servers fail.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// This status, with further headers.
    Status(&'static str),
    /// The file from its first byte, whatever range was asked for, up to this share in percent.
    NoRanges(usize),
}

pub fn digest(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes))
}

impl ImageServer {
    pub fn start(lab: &Lab) -> Self {
        let names: Vec<String> = NAMES.into_iter().chain(["behind-proxy.test"]).map(str::to_owned).collect();
        let own = rcgen::generate_simple_self_signed(names).expect("a certificate");
        let config = ServerConfig::builder_with_provider(Arc::new(seedbed_client::crypto_provider()))
            .with_safe_default_protocol_versions()
            .expect("TLS")
            .with_no_client_auth()
            .with_single_cert(vec![own.cert.der().clone()], own.signing_key.serialize_der().try_into().expect("a key"));
        let (config, listener) = (Arc::new(config.expect("TLS")), listen(&lab.nodes[0].space));
        let content = Arc::<Mutex<Content>>::default();
        let served = Arc::downgrade(&content);
        thread::spawn(move || {
            while let Some(content) = served.upgrade() {
                let config = Arc::clone(&config);
                match listener.accept() {
                    Ok((stream, _)) => drop(thread::spawn(move || serve(stream, config, &content))),
                    Err(_) => thread::sleep(Duration::from_millis(10)),
                }
            }
        });
        let certificate = lab.write("images.crt", &own.cert.pem());
        let hosts = lab.write("hosts", &format!("{} {}\n", lab.nodes[0].address, NAMES.join(" ")));
        // `ip netns exec` gives each program mounts of its own.
        let script = format!(
            "set -e\nmount --bind {hosts} /etc/hosts\nmount --bind {certificate} /etc/ssl/certs/ca-certificates.crt\n\
             unset SSL_CERT_FILE SSL_CERT_DIR https_proxy HTTPS_PROXY\nexec \"$@\"\n"
        );
        Self { content, certificate, trusting: lab.write("trusting.sh", &script) }
    }

    /// Lists the files `lxd.tar` and `root.squashfs` of the laboratory as a version of an image. Returns its fingerprint.
    pub fn list(&self, lab: &Lab, alias: &str, serial: &str) -> String {
        let [first, root] = ["lxd.tar", "root.squashfs"].map(|name| fs::read(lab.dir.path().join(name)).expect(name));
        let (fingerprint, mut content) = (digest(&[&*first, &*root].concat()), self.content.lock());
        let mut items = json!({});
        for (ftype, bytes) in [("lxd.tar.xz", first), ("squashfs", root)] {
            let path = format!("{alias}/{serial}/{ftype}");
            items[ftype] =
                json!({"ftype": ftype, "path": format!("files/{path}"), "size": bytes.len(), "sha256": digest(&bytes)});
            content.files.insert(path, bytes);
        }
        items["lxd.tar.xz"]["combined_squashfs_sha256"] = json!(fingerprint);
        let product = &mut content.products[alias];
        product["aliases"] = json!(alias);
        product["arch"] = json!(std::env::consts::ARCH.replace("x86_64", "amd64").replace("aarch64", "arm64"));
        product["versions"][serial] = json!({ "items": items });
        fingerprint
    }
}

/// Listens on port 443 of a namespace, without blocking.
pub fn listen(space: &Namespace) -> TcpListener {
    let space = File::open(space.path()).expect("the namespace");
    let listener = thread::spawn(move || {
        move_into_link_name_space(space.as_fd(), None).expect("entered");
        TcpListener::bind("0.0.0.0:443").expect("the port")
    });
    let listener = listener.join().expect("a listener");
    listener.set_nonblocking(true).expect("set");
    listener
}

fn serve(mut stream: TcpStream, config: Arc<ServerConfig>, content: &Mutex<Content>) -> io::Result<()> {
    let mut first = [0];
    stream.set_nodelay(true)?;
    stream.peek(&mut first)?;
    if first == *b"C" {
        // me:secret
        let status = if head(&mut stream)?.contains("Basic bWU6c2VjcmV0") { 200 } else { 407 };
        stream.write_all(format!("HTTP/1.1 {status} Proxy\r\n\r\n").as_bytes())?;
    }
    let mut stream = StreamOwned::new(ServerConnection::new(config).map_err(io::Error::other)?, stream);
    let request = head(&mut stream)?;
    let (status, size, body) = content.lock().answer(&request);
    stream.write_all(format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {size}\r\n\r\n").as_bytes())?;
    let mut rest = body.as_slice();
    while rest.len() > 1_000 && content.lock().is_slow {
        stream.write_all(&rest[..1_000])?;
        rest = &rest[1_000..];
        thread::sleep(Duration::from_millis(100));
    }
    stream.write_all(rest).and_then(|()| stream.flush())
}

/// Reads the head of a request.
pub fn head(stream: &mut impl Read) -> io::Result<String> {
    let (mut text, mut byte) = (String::new(), [0]);
    while !text.ends_with("\r\n\r\n") {
        stream.read_exact(&mut byte)?;
        text.push(byte[0].into());
    }
    Ok(text)
}

impl Content {
    /// The status with further headers, the size that is announced, and what is sent.
    fn answer(&mut self, request: &str) -> (String, usize, Vec<u8>) {
        let whole = |status: &str, body: &[u8]| (status.to_owned(), body.len(), body.to_vec());
        let path = request.split(' ').nth(1).unwrap_or_default().trim_start_matches("/minimal");
        let path = path.trim_start_matches("/releases");
        let fault = self.faults.front().filter(|(end, _)| path.ends_with(end)).map(|(_, fault)| *fault);
        match (fault, path.strip_prefix("/mirror/").and_then(|path| self.files.get(path))) {
            (Some(Fault::Status(status)), _) => {
                self.faults.pop_front();
                return whole(status, b"");
            }
            (Some(Fault::NoRanges(percent)), Some(file)) => {
                self.faults.pop_front();
                return ("200 OK".to_owned(), file.len(), file[..file.len() * percent / 100].to_vec());
            }
            _ => {}
        }
        let from =
            request.split_once("range: bytes=").and_then(|(_, rest)| rest.split('-').next()?.parse::<usize>().ok());
        let stream = json!({"datatype": "image-downloads", "path": "streams/v1/images.json", "products": ["some"]});
        match (path, path.strip_prefix("/mirror/").and_then(|path| self.files.get(path)), from) {
            _ if self.is_down => whole("503 Down", b""),
            ("/streams/v1/index.json", ..) => whole("200 OK", json!({"index": {"a": stream}}).to_string().as_bytes()),
            ("/streams/v1/images.json", ..) => {
                let (status, body) = self.stream(request);
                whole(&status, &body)
            }
            (_, Some(file), Some(from)) => whole("206 Rest", &file[from..]),
            (_, Some(file), None) => {
                self.n_downloads += usize::from(path.ends_with("squashfs"));
                ("200 OK".to_owned(), file.len(), file[..file.len() / 2].to_vec())
            }
            _ => match path.strip_prefix("/files/") {
                Some(file) => whole(&format!("302 Found\r\nlocation: {}mirror/{file}", "../".repeat(9)), b""),
                None => whole("404 Missing", b""),
            },
        }
    }

    /// The stream, unless the client has this one, and compressed if the client takes that.
    fn stream(&mut self, request: &str) -> (String, Vec<u8>) {
        let text = json!({"products": self.products}).to_string().into_bytes();
        let tag = format!("\"{}\"", digest(&text));
        if request.contains(&format!("if-none-match: {tag}")) {
            return ("304 Not Modified".to_owned(), Vec::new());
        }
        self.n_streams.0 += 1;
        if !request.to_lowercase().contains("accept-encoding: gzip") {
            return (format!("200 OK\r\netag: {tag}"), text);
        }
        self.n_streams.1 += 1;
        let mut packed = Vec::new();
        GzEncoder::new(text.as_slice(), Compression::fast()).read_to_end(&mut packed).expect("packed");
        (format!("200 OK\r\netag: {tag}\r\ncontent-encoding: gzip"), packed)
    }
}
