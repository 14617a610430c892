//! Replaces secret references by their secrets, right before a set is applied.
//!
//! The trust password may be a reference, and so may every value of an instance or a profile, which is then marked as secret.
//! The secret keys of other kinds may not: nothing would mask them as these are.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::timeout;

use super::program::Program;
use super::sops::{Decryptor, SopsKeys};
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::{SourceKind, access};
use seedbed_kinds::tables::key_table;
use seedbed_kinds::{self as kinds, directives, secrets, server};
use seedbed_manifest::included::EncryptedValue;
use seedbed_manifest::walk::resolve::resolve as follow;
use seedbed_manifest::{SecretReference, open_regular, open_regular_below, read_at_most};
use seedbed_model::{Code, Config, Declared, Desired, Finding, Key, ciphertext, dotenv, text_file};

/// Size limit of a secret. A longer file is a mistake.
const SECRET_BYTES_MAX: u64 = 64 << 10;
const EXEC_LIMIT: Duration = Duration::from_secs(30);
/// A file system that takes longer counts as absent.
const FILE_LIMIT: Duration = Duration::from_secs(10);

/// What secret references may read and run.
pub struct Resolver<'a> {
    /// Looks up a variable of the environment.
    pub env: &'a (dyn Fn(&str) -> Option<String> + Send + Sync),
    /// The variables that references may name.
    pub names: SecretNames<'a>,
    /// The files that references may name.
    pub files: SecretFiles,
    /// Whether references may run programs.
    pub exec: Exec,
}

/// The variables of the environment that references may name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretNames<'a> {
    /// All, for commands: their user has these variables anyway.
    All,
    /// Only these.
    Only(&'a [String]),
}

/// The files that references may name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecretFiles {
    /// All, for commands: they read with the rights of their user.
    All,
    /// Only files below these directories, also after links are resolved.
    Below(Vec<PathBuf>),
}

/// Whether references may run programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exec {
    /// They may.
    Allowed,
    /// They may not.
    Refused,
}

/// Resolves every reference of a desired state. Findings never contain a secret.
pub async fn resolve(desired: &mut Desired, resolver: &Resolver<'_>) -> Vec<Finding> {
    let keys = if resolver.names == SecretNames::All { SopsKeys::OfUser } else { SopsKeys::Granted(None) };
    resolve_with(desired, resolver, keys).await
}

/// [`resolve`], with the keys for encrypted values.
pub async fn resolve_with(desired: &mut Desired, resolver: &Resolver<'_>, keys: SopsKeys<'_>) -> Vec<Finding> {
    let (mut findings, mut known) = (Vec::new(), (BTreeMap::new(), Decryptor::new(keys, resolver.env)));
    for (key, declared) in &mut desired.objects {
        if directives::has(key, directives::SECRETS) {
            findings.extend(resolve_values(key, declared, resolver, &mut known).await);
            continue;
        }
        let at = declared.at.clone();
        let kind = key.kind.as_str();
        let mut config = declared.spec.config();
        let own: Vec<&Config> = declared.members.values().chain([&declared.here]).collect();
        for (name, text) in own.into_iter().flat_map(|config| config.iter()).chain(config.iter()) {
            // The token of a repository stays a reference, which the reader resolves for each fetch.
            let is_allowed = (*key == Key::server() && name == server::TRUST_PASSWORD)
                || (name == access::TOKEN && *key == SourceKind::key(&key.name));
            if !is_allowed && SecretReference::parse(text).is_some() {
                findings.push(refused_reference(key, name, kinds::is_secret(kind, name)).at(at.clone()));
            }
        }
        let Some(text) = config.value(server::TRUST_PASSWORD).filter(|_| *key == Key::server()) else { continue };
        let Some(reference) = SecretReference::parse(text) else { continue };
        match fetch(reference, resolver).await {
            Ok(secret) if secrets::placeholder::is_placeholder(&secret) => {
                let text = format!("the secret of `{}` is a placeholder", server::TRUST_PASSWORD);
                findings.push(Code::PlaceholderSecret.error(text).at(at).helping("store the password itself there"));
            }
            Ok(secret) => {
                findings.extend(trailing_space(&secret, server::TRUST_PASSWORD, key).map(|it| it.at(at)));
                config.insert(server::TRUST_PASSWORD.to_owned(), secret);
                declared.spec.set_config(&config);
            }
            Err(why) => {
                let text = format!("cannot resolve the secret of `{}`: {why}", server::TRUST_PASSWORD);
                findings.push(Code::UnreadableSecret.error(text).at(at));
            }
        }
    }
    findings
}

/// Resolves the values of an instance or a profile. `known` has the references of earlier objects, so that each is read once.
async fn resolve_values(
    key: &Key,
    declared: &mut Declared,
    resolver: &Resolver<'_>,
    (known, decryptor): &mut (BTreeMap<String, Result<String, String>>, Decryptor<'_>),
) -> Vec<Finding> {
    let (mut findings, mut resolved) = (Vec::new(), Vec::new());
    for (name, value) in secrets::values(&mut declared.spec) {
        let secret = if let Some(encrypted) = EncryptedValue::of(value) {
            let secret = decryptor.value(&encrypted).await.and_then(text);
            let warning = secret.as_ref().ok().and_then(|secret| dotenv_syntax(secret, &encrypted, &name, key));
            findings.extend(warning.map(|it| it.at(declared.at.clone())));
            secret.map_err(SecretFault::Undecrypted).and_then(|secret| match ciphertext::is_in(&secret) {
                true => Err(SecretFault::Unusable("it was encrypted twice".to_owned())),
                false => Ok(secret),
            })
        } else if let Some(reference) = SecretReference::parse(value).filter(|_| secrets::is_reference(value)) {
            if !known.contains_key(value.as_str()) {
                known.insert(value.clone(), content(reference.clone(), resolver).await);
            }
            let content = known[value.as_str()].clone().map_err(SecretFault::Unread);
            // A file keeps its final line break, without which keys and certificates are invalid.
            content
                .and_then(|it| checked(&reference, &it).map(|line| if secrets::is_of_file(&name) { it } else { line }))
        } else {
            *value = secrets::unescaped(value).to_owned();
            continue;
        };
        match &secret {
            Ok(secret) => {
                let warning = trailing_space(secret, &name, key).filter(|_| !secrets::is_of_file(&name));
                findings.extend(warning.map(|it| it.at(declared.at.clone())));
                secret.clone_into(value);
            }
            Err(fault) => {
                let (why, help) = match fault {
                    SecretFault::Unread(why) => (why, format!("if the value is not a reference, write: text:{value}")),
                    SecretFault::Undecrypted(why) => {
                        (why, "a command uses the keys of its user; a source uses that of --age-key".to_owned())
                    }
                    SecretFault::Unusable(why) => {
                        (why, "store the secret there; for no value, remove the key from the manifest".to_owned())
                    }
                };
                let text = format!("cannot resolve the secret of `{name}` of {key}: {why}");
                findings.push(Code::UnreadableSecret.error(text).at(declared.at.clone()).helping(help));
            }
        }
        resolved.push(name);
    }
    secrets::mark(&mut declared.spec, resolved);
    findings
}

/// Whether a secret of one line ends in white space or blank lines, which an editor may have added.
pub fn has_trailing_space(secret: &str) -> bool {
    secret.ends_with(char::is_whitespace) && !secret.trim().contains('\n')
}

fn trailing_space(secret: &str, name: &str, key: &Key) -> Option<Finding> {
    has_trailing_space(secret).then(|| {
        Code::UnreadableSecret
            .warning(format!("the secret of `{name}` of {key} ends in white space, which is stored as part of it"))
            .helping(
                "unless that is intended, remove the trailing spaces and blank lines; one final line break is ignored",
            )
    })
}

/// `sops` takes all text after `=` for the value, but other readers of dotenv files drop quotes and comments.
fn dotenv_syntax(secret: &str, from: &EncryptedValue, name: &str, key: &Key) -> Option<Finding> {
    let lines = (from.sops.ends_with(".env") && !from.key.is_empty()).then(|| dotenv::read(&format!("A={secret}")))?;
    matches!(lines.as_deref(), Ok([(_, (_, value))]) if value != secret.trim_end()).then(|| {
        Code::UnreadableSecret
            .warning(format!("the secret of `{name}` of {key} has quotes, a comment or leading white space, which are stored as part of it"))
            .helping("unless that is intended, remove them: `sops` takes all text after `=` for the value")
    })
}

fn refused_reference(key: &Key, name: &str, is_secret: bool) -> Finding {
    if is_secret || key_table::is_secret_key(name) {
        let text = format!("`{name}` of {key} cannot be a reference: the cluster would store the secret as plain text");
        return Code::ReferenceNotAllowed.error(text).helping(format!(
            "references are for `{}` and for the values of instances, profiles, bucket keys and network integrations",
            server::TRUST_PASSWORD
        ));
    }
    Code::ReferenceNotAllowed.warning(format!("`{name}` of {key} is not a secret: the reference is used as plain text"))
}

/// Why a reference gives no secret.
enum SecretFault {
    /// What it names cannot be read. The value may not be meant as a reference.
    Unread(String),
    /// What it names was read, and holds no secret.
    Unusable(String),
    /// An encrypted file does not give the value.
    Undecrypted(String),
}

/// The secret of one reference. The error never contains it.
pub async fn fetch(reference: SecretReference, resolver: &Resolver<'_>) -> Result<String, String> {
    let secret = content(reference.clone(), resolver).await?;
    checked(&reference, &secret)
        .map_err(|(SecretFault::Unread(why) | SecretFault::Unusable(why) | SecretFault::Undecrypted(why))| why)
}

/// The secret in what a reference names, without a byte order mark and a final line break.
fn checked(reference: &SecretReference, secret: &str) -> Result<String, SecretFault> {
    let origin = match reference {
        SecretReference::File(path) => format!("{path}: "),
        SecretReference::Env(name) => format!("the variable {name}: "),
        SecretReference::Exec(_) => "the output of the program: ".to_owned(),
    };
    let secret = text_file::without_mark(secret);
    let secret = secret.strip_suffix('\n').map(|line| line.strip_suffix('\r').unwrap_or(line)).unwrap_or(secret);
    let unusable = |why: &str| Err(SecretFault::Unusable(format!("{origin}{why}")));
    match secret {
        "" => unusable("it is empty"),
        secret if SecretReference::parse(secret).is_some() => unusable("it is a reference itself"),
        secret if ciphertext::is_in(secret) => unusable(ciphertext::REFUSAL),
        secret => Ok(secret.to_owned()),
    }
}

async fn content(reference: SecretReference, resolver: &Resolver<'_>) -> Result<String, String> {
    Ok(match reference {
        SecretReference::Env(name) if !resolver.names.has(&name) => {
            return Err(format!(
                "the variable {name} may not be used here; give its source or its controller: --allow-env {name}"
            ));
        }
        SecretReference::Env(name) => {
            (resolver.env)(&name).ok_or_else(|| format!("the environment has no variable {name}"))?
        }
        SecretReference::File(path) => read(path, resolver.files.clone()).await?,
        SecretReference::Exec(_) if resolver.exec == Exec::Refused => {
            return Err("programs may not be run here; allow them for a source: `source add --allow-exec`".to_owned());
        }
        SecretReference::Exec(words) => run(words).await?,
    })
}

async fn read(path: String, files: SecretFiles) -> Result<String, String> {
    let named = path.clone();
    let work = tokio::task::spawn_blocking(move || {
        let failed = |cause: String| format!("{path}: {cause}");
        let file = files.open(Path::new(&path))?.map_err(|cause| failed(cause.to_string()))?;
        let bytes = read_at_most(file, SECRET_BYTES_MAX).map_err(|cause| failed(cause.to_string()))?;
        text(bytes.ok_or_else(|| failed(too_long()))?).map_err(failed)
    });
    match timeout(FILE_LIMIT, work).await {
        Ok(Ok(read)) => read,
        Ok(Err(_)) => Err(format!("{named}: it cannot be read")),
        Err(_) => Err(format!("{named}: its file system did not answer within {} s", FILE_LIMIT.as_secs())),
    }
}

async fn run(words: Vec<String>) -> Result<String, String> {
    let (name, args) = words.split_first().ok_or("it names no program")?;
    let program = Program {
        name: name.clone(),
        args: args.to_vec(),
        env: Vec::new(),
        dir: PathBuf::from("/"),
        limit: EXEC_LIMIT,
        user: None,
    };
    // The error output may quote the secret, so it is not reported.
    let output = program.run().await.map_err(|_| format!("`{name}` failed; run it by hand to see why"))?;
    text(output).map_err(|cause| format!("{name}: {cause}"))
}

fn text(bytes: Vec<u8>) -> Result<String, String> {
    if u64::try_from(bytes.len()).unwrap_or(u64::MAX) > SECRET_BYTES_MAX {
        return Err(too_long());
    }
    if bytes.contains(&0) {
        return Err("it contains NUL bytes, as UTF-16 does: save it as UTF-8 text".to_owned());
    }
    String::from_utf8(bytes).map_err(|_| "it is not UTF-8 text".to_owned())
}

fn too_long() -> String {
    format!("it has more than {} KiB", SECRET_BYTES_MAX >> 10)
}

impl SecretNames<'_> {
    fn has(self, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Only(names) => names.iter().any(|known| known == name),
        }
    }
}

impl SecretFiles {
    /// Opens a file that references may name. A refusal does not reveal whether the file exists.
    fn open(&self, path: &Path) -> Result<io::Result<std::fs::File>, String> {
        let Self::Below(dirs) = self else { return Ok(open_regular(path)) };
        let refused = || {
            "this file may not be used here; it must be below the --secrets-dir of its source or its controller"
                .to_owned()
        };
        let real_dirs: Vec<PathBuf> = dirs.iter().filter_map(|dir| Some(follow(dir).ok()?.real)).collect();
        let is_named = |path: &Path| dirs.iter().chain(&real_dirs).any(|dir| path.starts_with(dir));
        let has_steps_up = path.components().any(|step| step == std::path::Component::ParentDir);
        if !is_named(path) || has_steps_up {
            return Err(refused());
        }
        let real = match follow(path) {
            Ok(way) => way.real,
            Err(lost) => return Ok(Err(lost.cause)),
        };
        let dir = real_dirs.iter().find(|dir| real.starts_with(dir)).ok_or_else(refused)?;
        Ok(open_regular_below(dir, &real))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use seedbed_manifest::{self as manifest, Options, Source};

    fn desired(password: &str) -> Desired {
        let text = format!("config:\n  core.trust_password: '{password}'\n");
        manifest::load(&[Source::new("a.yaml", text)], &Options::default()).desired
    }

    fn for_a_command(env: &(dyn Fn(&str) -> Option<String> + Send + Sync)) -> Resolver<'_> {
        Resolver { env, names: SecretNames::All, files: SecretFiles::All, exec: Exec::Refused }
    }

    async fn resolved(password: &str, exec: Exec) -> Result<String, String> {
        let mut desired = desired(password);
        let env = |name: &str| (name == "TRUST").then(|| "from-env".to_owned());
        let findings = resolve(&mut desired, &Resolver { exec, ..for_a_command(&env) }).await;
        match findings.into_iter().next() {
            Some(finding) => Err(finding.message),
            None => {
                Ok(desired.objects[&Key::server()].spec.config().value(server::TRUST_PASSWORD).expect("set").to_owned())
            }
        }
    }

    #[tokio::test]
    async fn references_are_replaced_by_what_they_name() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("pw");
        fs::write(&file, "from-file\n").expect("a file");
        assert_eq!(resolved("sekret", Exec::Refused).await, Ok("sekret".to_owned()));
        assert_eq!(resolved("env:TRUST", Exec::Refused).await, Ok("from-env".to_owned()));
        assert_eq!(resolved(&format!("file:{}", file.display()), Exec::Refused).await, Ok("from-file".to_owned()));
        assert_eq!(resolved("exec:echo from-exec", Exec::Allowed).await, Ok("from-exec".to_owned()));
    }

    #[tokio::test]
    async fn a_failure_names_the_key_and_never_the_secret() {
        for (reference, exec) in [
            ("env:NOBODY", Exec::Allowed),
            ("file:/nowhere/pw", Exec::Allowed),
            ("exec:echo hidden", Exec::Refused),
            ("exec:false hidden", Exec::Allowed),
            ("exec:echo env:TRUST", Exec::Allowed),
            ("exec:true", Exec::Allowed),
            ("exec:echo true", Exec::Allowed),
            ("exec:echo changeme", Exec::Allowed),
        ] {
            let why = resolved(reference, exec).await.expect_err(reference);
            assert!(why.contains("core.trust_password") && !why.contains("hidden"), "{why}");
        }
    }

    #[tokio::test]
    async fn keys_that_are_stored_as_plain_text_take_no_reference() {
        let text = "networks:\n- name: br0\n  type: bridge\n  config: {bgp.peers.a.password: 'env:TRUST'}\nprojects:\n- name: web\n  config: {user.a: 'env:TRUST'}\n";
        let mut desired = manifest::load(&[Source::new("a.yaml", text)], &Options::default()).desired;
        let env = |_: &str| Some("sekret".to_owned());
        let findings = resolve(&mut desired, &Resolver { exec: Exec::Allowed, ..for_a_command(&env) }).await;
        let reported: Vec<(bool, &str)> = findings.iter().map(|it| (it.is_error(), it.code.as_str())).collect();
        assert_eq!(reported, [(true, "SB192"), (false, "SB192")]);
        assert!(!serde_json::to_string(&desired).expect("JSON").contains("sekret"));
    }

    #[tokio::test]
    async fn a_source_reads_files_below_its_directories_and_variables_that_it_was_given() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        fs::create_dir_all(top.join("secrets")).expect("a directory");
        fs::write(top.join("secrets/pw"), "inside\n").expect("a file");
        fs::write(top.join("shadow"), "outside\n").expect("a file");
        std::os::unix::fs::symlink("../shadow", top.join("secrets/link")).expect("a link");
        let (given, files) = (["TRUST".to_owned()], SecretFiles::Below(vec![top.join("secrets")]));
        let env = |name: &str| Some(format!("value of {name}"));
        let resolve_one = async |password: String| {
            let mut desired = desired(&password);
            let names = SecretNames::Only(&given);
            let resolver = Resolver { names, files: files.clone(), ..for_a_command(&env) };
            let findings = resolve(&mut desired, &resolver).await;
            let value = desired.objects[&Key::server()].spec.config().value(server::TRUST_PASSWORD).map(str::to_owned);
            findings.first().map(|finding| finding.message.clone()).or(value).unwrap_or_default()
        };
        let file = |name: &str| format!("file:{}", top.join(name).display());
        assert_eq!(resolve_one(file("secrets/pw")).await, "inside");
        assert_eq!(resolve_one("env:TRUST".to_owned()).await, "value of TRUST");
        let others = ["shadow", "absent", "secrets/link", "secrets/../shadow"].map(file);
        for refused in others.into_iter().chain(["env:HOME".to_owned(), "file:/dev/ptmx".to_owned()]) {
            let why = resolve_one(refused.clone()).await;
            assert!(why.contains("may not be used here") && !why.contains("outside"), "{refused}: {why}");
        }
        assert!(resolve_one(file("secrets/absent")).await.contains("No such file"));
    }

    #[tokio::test]
    async fn a_secret_file_is_read_as_editors_save_it() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        for (content, wanted) in [
            ("\u{feff}sekret\r\n", Ok("sekret")),
            ("two \nlines \n", Ok("two \nlines ")),
            ("s\0e\0k\0", Err("NUL bytes")),
            ("\u{feff}\n", Err("it is empty")),
            ("sekret \n", Err("ends in white space")),
            ("sekret\r", Err("ends in white space")),
            ("sekret\n  \n\n", Err("ends in white space")),
        ] {
            fs::write(&file, content).expect("a file");
            match (resolved(&format!("file:{}", file.path().display()), Exec::Refused).await, wanted) {
                (Err(message), Err(part)) => {
                    assert!(message.contains(part) && !message.contains("sekret"), "{message}")
                }
                (read, wanted) => assert_eq!(read.as_deref().ok(), wanted.ok(), "{content:?}"),
            }
        }
    }

    #[tokio::test]
    async fn only_a_reference_that_cannot_be_read_may_be_meant_as_text() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let empty = file.path().display().to_string();
        for (path, help) in [(empty.as_str(), "store the secret there"), ("/no/such/file", "write: text:file:")] {
            let text = format!("profiles: [{{name: app, config: {{environment.TOKEN: 'file:{path}'}}}}]");
            let mut desired = manifest::load(&[Source::new("a.yaml", text)], &Options::default()).desired;
            let findings = resolve(&mut desired, &for_a_command(&|_| None)).await;
            assert!(findings[0].message.contains(path) && findings[0].help[0].contains(help), "{findings:?}");
        }
    }

    #[tokio::test]
    async fn devices_and_long_files_are_no_secrets() {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join("long"), [b'x'; 70_000]).expect("a file");
        for path in ["/dev/ptmx".into(), "/dev/zero".into(), dir.path().join("long")] {
            let why = resolved(&format!("file:{}", path.display()), Exec::Refused).await.expect_err("no secret");
            assert!(why.contains("not a regular file") || why.contains("more than 64 KiB"), "{why}");
        }
    }
}
