//! Remotes by name: those of `seedbed remote add`, those of `lxc` and `incus`, and the sockets of this machine.
//!
//! Seedbed keeps a directory for each remote: `address`, and for HTTPS `server.crt`, `client.crt` and `client.key`. The files of
//! `lxc` and `incus` are only read.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::formation::pins::ClusterPins;
use seedbed_client::{Client, ClientError, Identity};
use seedbed_model::{split_address, suggest, text_file};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const NAME_BYTES_MAX: usize = 64;

/// Stands in `server.crt` in place of a certificate, for a server that the authorities of the machine vouch for.
pub const BY_AUTHORITY: &str = "system-ca\n";

/// The client of LXD or Incus.
struct ProductClient {
    program: &'static str,
    /// The name of its local remote.
    product: &'static str,
    /// How the names of its variables begin.
    prefix: &'static str,
    /// Where its configuration may be, below the home directory.
    homes: &'static [&'static str],
    /// Its directory below `XDG_CONFIG_HOME`, if it honours that.
    below_xdg: Option<&'static str>,
    /// Where the socket of its server may be.
    directories: &'static [&'static str],
}

const CLIENTS: [ProductClient; 2] = [
    ProductClient {
        program: "lxc",
        product: "lxd",
        prefix: "LXD",
        homes: &["snap/lxd/common/config", ".config/lxc"],
        below_xdg: None,
        directories: &["/var/snap/lxd/common/lxd", "/var/lib/lxd"],
    },
    ProductClient {
        program: "incus",
        product: "incus",
        prefix: "INCUS",
        homes: &[".config/incus"],
        below_xdg: Some("incus"),
        directories: &["/run/incus", "/var/lib/incus"],
    },
];

/// A remote with a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownRemote {
    /// Its name.
    pub name: String,
    /// The program that knows it: `seedbed`, `lxc` or `incus`.
    pub program: &'static str,
    /// `https://HOST:PORT`, or the path of a socket.
    pub address: String,
    /// For HTTPS: the certificate of the server, that of the client, and its key.
    files: [PathBuf; 3],
}

/// Where remotes are looked up.
pub struct Remotes<'a> {
    /// The environment.
    pub variable: &'a dyn Fn(&str) -> Option<PathBuf>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ClientFile {
    remotes: Option<BTreeMap<String, ClientRemote>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ClientRemote {
    addr: String,
    protocol: String,
    public: bool,
}

impl Remotes<'_> {
    /// All remotes, Seedbed's own first.
    ///
    /// # Errors
    /// When the configuration of `lxc` or `incus` is there, and cannot be read.
    pub fn all(&self) -> Result<Vec<KnownRemote>, Failure> {
        let mut all = self.own();
        for ProductClient { program, product, prefix, homes, below_xdg, directories } in CLIENTS {
            let socket = self.socket(prefix, directories).map(|socket| socket.display().to_string());
            let local = |name: &str| Some(KnownRemote::of_socket(name, program, socket.clone()?));
            let in_home = homes.iter().filter_map(|dir| Some((self.variable)("HOME")?.join(dir)));
            let in_xdg = below_xdg.and_then(|dir| Some((self.variable)("XDG_CONFIG_HOME")?.join(dir)));
            let usual = || in_xdg.into_iter().chain(in_home).collect();
            let dirs: Vec<PathBuf> = (self.variable)(&format!("{prefix}_CONF")).map_or_else(usual, |dir| vec![dir]);
            let system = (self.variable)(&format!("{prefix}_GLOBAL_CONF")).unwrap_or(Path::new("/etc").join(product));
            let own = ["config.yml", "client.crt"].iter().find_map(|it| dirs.iter().find(|dir| dir.join(it).exists()));
            let own = own.or(dirs.last()).unwrap_or(&system);
            let mut found: Vec<KnownRemote> = Vec::new();
            // The remotes of a user hide those of the system, whose file may be for administrators only.
            let is_readable = fs::File::open(system.join("config.yml")).is_ok();
            for dir in
                [own.join("config.yml").exists().then_some(own), is_readable.then_some(&system)].into_iter().flatten()
            {
                let mut more = of_client(program, (dir, own), &local)?;
                more.retain(|remote| found.iter().all(|known| known.name != remote.name));
                found.extend(more);
            }
            for name in [product, "local"] {
                found.extend(local(name).filter(|_| !found.iter().any(|remote| remote.name == name)));
            }
            all.extend(found);
        }
        Ok(all)
    }

    /// The remote of this name.
    ///
    /// # Errors
    /// When there is none, or `lxc` and `incus` mean different servers by it.
    pub fn find(&self, name: &str) -> Result<KnownRemote, Failure> {
        if let Some(own) = self.own().into_iter().find(|remote| remote.name == name) {
            return Ok(own);
        }
        let found: Vec<KnownRemote> = self.all()?.into_iter().filter(|remote| remote.name == name).collect();
        match found.as_slice() {
            [] => Err(Failure::usage(format!("there is no remote `{name}`"))
                .hint(format!("list them: {}", suggest!("remote list").without_remote()))
                .hint("--remote also takes https://HOST:PORT, or the path of a socket")),
            [one, other] if one.address != other.address => {
                let text = format!("`{name}` is {} for lxc, and {} for incus", one.address, other.address);
                Err(Failure::usage(text).hint(format!(
                    "give the one that you mean a name of its own: {}",
                    suggest!("remote add NAME ADDRESS").without_remote()
                )))
            }
            [first, ..] => Ok(first.clone()),
        }
    }

    /// Fails unless [`add`](Self::add) accepts this name, and returns the directory of the remote.
    ///
    /// # Errors
    /// When the name is invalid or taken, or there is no directory for the configuration.
    pub fn vacant(&self, name: &str) -> Result<PathBuf, Failure> {
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
        if !name.starts_with(|it: char| it.is_ascii_alphanumeric())
            || !name.chars().all(is_allowed)
            || name.len() > NAME_BYTES_MAX
        {
            let rule = format!(
                "a name has up to {NAME_BYTES_MAX} letters, digits, `-`, `_` and `.`, and begins with a letter or digit"
            );
            return Err(Failure::usage(format!("`{name}` cannot name a remote")).hint(rule));
        }
        let dir =
            self.own_dir().ok_or_else(|| Failure::usage("HOME is not set").hint("name a directory in SEEDBED_CONF"))?;
        if dir.join(name).exists() {
            let failure = Failure::new(Exit::Refused, format!("the remote `{name}` exists"));
            return Err(
                failure.hint(format!("remove it first: {}", suggest!("remote remove {}", name).without_remote()))
            );
        }
        Ok(dir.join(name))
    }

    /// Stores a remote, whole or not at all. `pems` are the certificate of the server, that of the client, and its key.
    ///
    /// # Errors
    /// See [`vacant`](Self::vacant), and when the files cannot be written.
    pub fn add(&self, name: &str, address: &str, pems: Option<[&str; 3]>) -> Result<(), Failure> {
        let dir = self.vacant(name)?;
        let store = || {
            let parent = dir.parent().unwrap_or(&dir);
            fs::create_dir_all(parent)?;
            let draft = tempfile::tempdir_in(parent)?;
            let pems = own_files(draft.path()).into_iter().zip(pems.into_iter().flatten());
            for (path, text) in pems.chain([(draft.path().join("address"), address)]) {
                // Only its owner can read a temporary file.
                let mut file = tempfile::NamedTempFile::new_in(draft.path())?;
                file.write_all(text.as_bytes())?;
                file.persist(path)?.sync_all()?;
            }
            fs::rename(draft.path(), &dir)
        };
        store().map_err(|cause| Failure::because(format!("write {}", dir.display()), &cause))
    }

    /// Deletes the files of one of Seedbed's own remotes.
    ///
    /// # Errors
    /// When there is no such remote, or it belongs to another program.
    pub fn remove(&self, name: &str) -> Result<KnownRemote, Failure> {
        let remote = self.find(name)?;
        let Some(dir) = self.own_dir().filter(|_| remote.program == "seedbed").map(|dir| dir.join(name)) else {
            let failure = Failure::new(Exit::Refused, format!("`{name}` is a remote of {}", remote.program));
            return Err(failure.hint(format!("remove it there: {} remote remove {name}", remote.program)));
        };
        fs::remove_dir_all(&dir).map_err(|cause| Failure::because(format!("remove {}", dir.display()), &cause))?;
        Ok(remote)
    }

    /// The file with the key for the histories of all remotes.
    pub fn history_key(&self) -> Option<PathBuf> {
        Some(self.own_dir()?.with_file_name("history.key"))
    }

    /// The directory in which controllers note the server of each site that they follow.
    pub fn followed_sites(&self) -> Option<PathBuf> {
        Some(self.own_dir()?.with_file_name("followed-sites"))
    }

    /// The certificates of the clusters that remotes have become members of.
    pub fn cluster_pins(&self) -> ClusterPins {
        ClusterPins(self.own_dir().map(|dir| dir.with_file_name("cluster-certificates")))
    }

    fn own_dir(&self) -> Option<PathBuf> {
        let base = || (self.variable)("XDG_CONFIG_HOME").or_else(|| Some((self.variable)("HOME")?.join(".config")));
        Some((self.variable)("SEEDBED_CONF").or_else(|| Some(base()?.join("seedbed")))?.join("remotes"))
    }

    fn own(&self) -> Vec<KnownRemote> {
        let entries = self.own_dir().and_then(|dir| fs::read_dir(dir).ok()).into_iter().flatten().flatten();
        let remote = |entry: fs::DirEntry| {
            let name = entry.file_name().into_string().ok().filter(|name| !name.starts_with('.'))?;
            let address = text_file::read(entry.path().join("address")).ok()?.trim().to_owned();
            Some(KnownRemote { name, program: "seedbed", address, files: own_files(&entry.path()) })
        };
        let mut own: Vec<KnownRemote> = entries.filter_map(remote).collect();
        own.sort_by(|one, other| one.name.cmp(&other.name));
        own
    }

    /// A variable wins even if its socket is missing: the default would be another server.
    fn socket(&self, prefix: &str, directories: &[&str]) -> Option<PathBuf> {
        let in_dir = || Some((self.variable)(&format!("{prefix}_DIR"))?.join("unix.socket"));
        let usual = || directories.iter().map(|dir| Path::new(dir).join("unix.socket")).find(|socket| socket.exists());
        (self.variable)(&format!("{prefix}_SOCKET")).or_else(in_dir).or_else(usual)
    }
}

fn own_files(dir: &Path) -> [PathBuf; 3] {
    ["server.crt", "client.crt", "client.key"].map(|file| dir.join(file))
}

/// The servers in the `config.yml` of `lxc` or `incus`, without the servers of images. `of_user` has the certificate of the client.
fn of_client(
    program: &'static str,
    (dir, of_user): (&Path, &Path),
    local: &dyn Fn(&str) -> Option<KnownRemote>,
) -> Result<Vec<KnownRemote>, Failure> {
    let path = dir.join("config.yml");
    let doing = format!("read {}", path.display());
    let text = text_file::read(&path).map_err(|cause| Failure::because(&doing, &cause))?;
    let file: Option<ClientFile> = serde_saphyr::from_str(&text).map_err(|cause| Failure::because(&doing, &cause))?;
    let remote = |(name, remote): (String, ClientRemote)| {
        if remote.public || !["", "lxd", "incus"].contains(&remote.protocol.as_str()) {
            return None;
        }
        // Incus lists several addresses of one cluster.
        let address = remote.addr.split(',').next().unwrap_or_default().trim().trim_end_matches('/');
        match address.strip_prefix("unix:").map(|path| path.strip_prefix("//").unwrap_or(path)) {
            Some("") => local(&name),
            Some(path) => Some(KnownRemote::of_socket(&name, program, path.to_owned())),
            None => {
                let own =
                    |ending: &str| Some(dir.join(format!("clientcerts/{name}.{ending}"))).filter(|file| file.exists());
                let [certificate, key] =
                    ["crt", "key"].map(|it| own(it).unwrap_or_else(|| of_user.join(format!("client.{it}"))));
                let files = [dir.join(format!("servercerts/{name}.crt")), certificate, key];
                Some(KnownRemote { name, program, address: address.to_owned(), files })
            }
        }
    };
    Ok(file.and_then(|file| file.remotes).into_iter().flatten().filter_map(remote).collect())
}

impl KnownRemote {
    fn of_socket(name: &str, program: &'static str, address: String) -> Self {
        Self { name: name.to_owned(), program, address, files: Default::default() }
    }

    /// A client that accepts only the stored certificate of the server. `lxc` and `incus` store none that an authority has issued,
    /// and then the authorities of the machine decide. Nothing is sent yet.
    ///
    /// # Errors
    /// When a certificate or the key is missing or unusable.
    pub fn client(&self) -> Result<Client, Failure> {
        let Some(address) = self.address.strip_prefix("https://") else {
            return Ok(Client::foreign_unix(&self.address));
        };
        let has_port = split_address(address).is_some_and(|(_, port)| port.is_some());
        let address = if has_port { address.to_owned() } else { format!("{address}:443") };
        let [server, certificate, key] = self.files.each_ref().map(|file| {
            text_file::read(file).map_err(|cause| {
                Failure::because(format!("read {} for the remote `{}`", file.display(), self.name), &cause).hint(
                    format!(
                        "to give Seedbed a certificate of its own: {}",
                        suggest!("remote add NAME {}", self.address).without_remote()
                    ),
                )
            })
        });
        let unusable = |error| Failure::because(format!("use the remote `{}`", self.name), &error);
        let identity = Identity::from_pem(&certificate?, &key?).map_err(unusable)?;
        let is_absent = self.program != "seedbed" && self.files[0].try_exists().is_ok_and(|exists| !exists);
        let server = if is_absent { BY_AUTHORITY.to_owned() } else { server? };
        https(&address, &server, &identity).map_err(unusable)
    }
}

/// A client for `HOST:PORT`. `server` is the certificate to pin, or [`BY_AUTHORITY`].
///
/// # Errors
/// When a certificate or the key is unusable.
pub fn https(address: &str, server: &str, identity: &Identity) -> Result<Client, ClientError> {
    match server {
        BY_AUTHORITY => Client::https_by_authority(address, identity),
        pinned => Client::https(address, pinned, Some(identity)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(home: &Path, config: &str) -> Result<Vec<String>, String> {
        fs::write(home.join("config.yml"), config).expect("a file");
        let variable = |name: &str| match name {
            "INCUS_CONF" | "INCUS_DIR" | "LXD_DIR" => Some(home.to_owned()),
            _ => name.ends_with("_GLOBAL_CONF").then(|| home.join("none")),
        };
        let all = Remotes { variable: &variable }.all().map_err(|failure| failure.message)?;
        let of_incus = all.iter().filter(|remote| remote.program == "incus");
        Ok(of_incus
            .map(|it| format!("{} {}", it.name, it.address.replace(&home.display().to_string(), "DIR")))
            .collect())
    }

    #[test]
    fn the_servers_of_a_client_are_remotes_and_its_image_servers_are_not() {
        let home = tempfile::tempdir().expect("a directory");
        let config = "default-remote: local\nremotes:\n  images: {addr: 'https://images.test', protocol: simplestreams, public: true}
  local: {addr: 'unix://'}\n  other: {addr: 'unix:///run/other.socket'}\n  prod: {addr: 'https://a:8443, https://b:8443', protocol: incus}\n";
        let expected =
            ["local DIR/unix.socket", "other /run/other.socket", "prod https://a:8443", "incus DIR/unix.socket"];
        for text in [config.to_owned(), format!("\u{feff}{}", config.replace('\n', "\r\n"))] {
            assert_eq!(found(home.path(), &text), Ok(expected.map(str::to_owned).to_vec()));
        }
        assert_eq!(found(home.path(), "").expect("remotes").len(), 2);
        assert!(found(home.path(), "remotes: [").expect_err("an error").contains("config.yml"));
    }

    #[test]
    fn the_remotes_of_a_user_hide_those_of_the_system() {
        let home = tempfile::tempdir().expect("a directory");
        let [user, system] = ["incus", "system"].map(|name| home.path().join(name));
        for (dir, remotes) in
            [(&user, "a: {addr: 'https://own'}"), (&system, "a: {addr: 'https://a'}, b: {addr: 'https://b'}")]
        {
            fs::create_dir(dir).expect("a directory");
            fs::write(dir.join("config.yml"), format!("remotes: {{{remotes}}}")).expect("a file");
        }
        let variable = |name: &str| match name {
            "XDG_CONFIG_HOME" | "INCUS_DIR" | "LXD_DIR" | "LXD_GLOBAL_CONF" => Some(home.path().to_owned()),
            _ => (name == "INCUS_GLOBAL_CONF").then(|| system.clone()),
        };
        let remotes = Remotes { variable: &variable };
        assert_eq!(remotes.find("a").expect("a remote").address, "https://own");
        let files = [system.join("servercerts/b.crt"), user.join("client.crt"), user.join("client.key")];
        assert_eq!(remotes.find("b").expect("a remote").files, files);
    }
}
