//! Private repositories on a git server in the network of the daemon, and push hooks.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::images::server::{head, listen};
use crate::lab::{self, Lab, wait_for};
use crate::sources::{status, wait_state};

const TIMEOUT: Duration = Duration::from_secs(60);
const TOKEN: &str = "t0ken-of-the-site";
/// `x-access-token:` and the token, in base64.
const CREDENTIALS: &str = "eC1hY2Nlc3MtdG9rZW46dDBrZW4tb2YtdGhlLXNpdGU=";

fn sh(lab: &Lab, script: &str) -> String {
    lab.nodes[0].shell(&format!("cd {}; set -e; {script}", lab.dir.path().display()))
}

fn commit(lab: &Lab, cpus: u32) {
    let file = format!("echo 'profiles: [{{name: web, config: {{limits.cpu: {cpus}}}}}]' > a.yaml");
    let git = "git add .; git -c user.name=me -c user.email=me@example.org commit -qm change";
    assert_eq!(sh(lab, &format!("git init -q repo; cd repo; {file}; {git}")), "");
}

fn wait_cpus(lab: &Lab, cpus: &str) {
    wait_for("the commit", TIMEOUT, || {
        lab.nodes[0].get("/1.0/profiles/web").is_some_and(|it| it["config"]["limits.cpu"] == cpus)
    });
}

/// Serves the repositories of the laboratory over https, and is a proxy to itself. Returns the file with its certificate.
fn serve_https(lab: &Lab) -> String {
    let own = rcgen::generate_simple_self_signed(["10.93.0.1".to_owned(), "behind-proxy.test".to_owned()])
        .expect("a certificate");
    let config = ServerConfig::builder_with_provider(Arc::new(seedbed_client::crypto_provider()))
        .with_safe_default_protocol_versions()
        .expect("TLS")
        .with_no_client_auth()
        .with_single_cert(vec![own.cert.der().clone()], own.signing_key.serialize_der().try_into().expect("a key"));
    let (config, listener, root) =
        (Arc::new(config.expect("TLS")), listen(&lab.nodes[0].space), lab.dir.path().to_owned());
    std::thread::spawn(move || {
        while root.exists() {
            match listener.accept() {
                Ok((stream, _)) => drop(answer(stream, Arc::clone(&config), &root)),
                Err(_) => std::thread::sleep(Duration::from_millis(10)),
            }
        }
    });
    lab.write("git.crt", &own.cert.pem())
}

fn answer(mut stream: TcpStream, config: Arc<ServerConfig>, root: &Path) -> io::Result<()> {
    while root.join("pause").exists() {
        std::fs::write(root.join("paused"), "")?;
        std::thread::sleep(Duration::from_millis(50));
    }
    let mut first = [0];
    if stream.peek(&mut first)? == 1 && first == *b"C" {
        head(&mut stream)?;
        stream.write_all(b"HTTP/1.1 200 Proxy\r\n\r\n")?;
    }
    let mut stream = StreamOwned::new(ServerConnection::new(config).map_err(io::Error::other)?, stream);
    let request = head(&mut stream)?;
    let header =
        |name: &str| request.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default();
    let mut body = vec![0; header("Content-Length").parse().unwrap_or(0)];
    stream.read_exact(&mut body)?;
    if header("Authorization") != format!("Basic {CREDENTIALS}") {
        return stream.write_all(b"HTTP/1.1 401 Who\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
    }
    let words: Vec<&str> = request.split(' ').collect();
    let (path, query) = words[1].split_once('?').unwrap_or((words[1], ""));
    let mut backend = Command::new("git");
    backend.arg("http-backend").env("GIT_PROJECT_ROOT", root).stdin(Stdio::piped()).stdout(Stdio::piped());
    backend.envs([
        ("GIT_HTTP_EXPORT_ALL", "1"),
        ("REQUEST_METHOD", words[0]),
        ("PATH_INFO", path),
        ("QUERY_STRING", query),
    ]);
    let mut child =
        backend.envs([("CONTENT_TYPE", header("Content-Type")), ("GIT_PROTOCOL", header("Git-Protocol"))]).spawn()?;
    child.stdin.take().expect("a pipe").write_all(&body)?;
    stream.write_all(&[b"HTTP/1.1 200 OK\r\nconnection: close\r\n", &*child.wait_with_output()?.stdout].concat())?;
    stream.conn.send_close_notify();
    stream.flush()
}

fn with_server(test: impl FnOnce(&Lab)) {
    lab::with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        lab.nodes[0].run_ok(&["apply", &lab.write("server.yaml", "config: {core.https_address: '10.93.0.1:8443'}")]);
        commit(lab, 1);
        test(lab);
    });
}

#[test]
fn a_repository_is_read_over_https_with_a_token_also_through_a_proxy() {
    with_server(|lab| {
        let (node, ca) = (&lab.nodes[0], serve_https(lab));
        node.run_ok(&["source", "add", "site", "--git", "https://10.93.0.1/repo/.git", "--git-ca", &ca]);
        wait_for("the refusal", TIMEOUT, || status(node, "site")["reason"] == "FetchFailed");
        assert!(node.run_exit(&["source", "set", "site", "--token", TOKEN], 1).contains("must be a reference"));
        let token = format!("file:{}", lab.write("token", &format!("{TOKEN}\n")));
        node.run_ok(&["source", "set", "site", "--token", &token]);
        wait_cpus(lab, "1");

        node.run_ok(&["config", "set", "core.proxy_https", "http://10.93.0.1:443"]);
        let moved = serde_json::json!({"git": "https://behind-proxy.test/repo/.git"});
        assert_eq!(node.request("PATCH", "/1.0/sources/site", Some(&moved)).0, 200);
        commit(lab, 2);
        node.run_ok(&["source", "sync", "site"]);
        wait_cpus(lab, "2");
        assert_eq!(sh(lab, &format!("grep -rlF -e {TOKEN} -e {CREDENTIALS} {} || true", node.state_dir.display())), "");
        assert!(!node.log().contains(TOKEN));
    });
}

#[test]
fn watch_reads_a_repository_with_a_token_and_does_not_show_it() {
    with_server(|lab| {
        let ca = serve_https(lab);
        let watch = ["watch", ".", "--once", "--git", "https://10.93.0.1/repo/.git", "--git-ca", &ca];
        let refusal = lab.nodes[0].run(&watch);
        assert!(!refusal.status.success());
        assert_eq!(lab.nodes[0].get("/1.0/profiles/web"), None);

        let token = format!("file:{}", lab.write("token", &format!("{TOKEN}\n")));
        let said = lab.nodes[0].run_ok(&[watch.as_slice(), &["--token", &token]].concat());
        wait_cpus(lab, "1");
        assert!(!said.contains(TOKEN) && !said.contains(CREDENTIALS), "{said}");
    });
}

#[test]
fn a_repository_is_read_over_ssh_from_a_known_host_only() {
    with_server(|lab| {
        let (node, dir) = (&lab.nodes[0], lab.dir.path().display());
        let keys = "mkdir -p home/.ssh; chmod 700 home home/.ssh; ssh-keygen -q -t ed25519 -N '' -f 'deploy key'; \
            cp 'deploy key.pub' home/.ssh/authorized_keys; dropbearkey -t ed25519 -f host.key 2>&1 | sed -n 's/^ssh-/10.93.0.1 &/p' > hosts; \
            echo 10.93.0.1 $(cat 'deploy key.pub') > other-hosts";
        assert_eq!(sh(lab, keys), "");
        // `ip netns exec` gives each program mounts of its own.
        let start = format!(
            "mount --bind {dir}/home ~root && exec dropbear -F -s -r {dir}/host.key -P {dir}/pid -p 10.93.0.1:22"
        );
        let mut server = node.spawn_program(&["sh", "-c", &start]);
        let (git, key) = (format!("root@10.93.0.1:{dir}/repo"), format!("{dir}/deploy key"));
        let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            node.run_ok(&[
                "source",
                "add",
                "site",
                "--git",
                &git,
                "--ssh-key",
                &key,
                "--known-hosts",
                &format!("{dir}/other-hosts"),
            ]);
            wait_for("the refusal", TIMEOUT, || {
                status(node, "site")["message"].to_string().contains("HOST IDENTIFICATION")
            });
            node.run_ok(&["source", "set", "site", "--known-hosts", &format!("{dir}/hosts")]);
            wait_cpus(lab, "1");
        }));
        server.kill().and_then(|()| server.wait()).expect("the server ends");
        assert!(outcome.is_ok(), "{}", status(node, "site"));
    });
}

#[test]
fn a_push_hook_that_proves_the_secret_starts_a_sync() {
    with_server(|lab| {
        let (node, secret) = (&lab.nodes[0], "a-secret-of-some-length");
        let (git, file) = (format!("file://{}/repo", lab.dir.path().display()), lab.write("secret", secret));
        node.run_ok(&["source", "add", "site", "--git", &git, "--interval", "1h", "--hook-secret-file", &file]);
        wait_state(node, "site", "Ready");
        commit(lab, 2);
        lab.write("push.json", &format!("{{\"commits\": \"{}\"}}", "x".repeat(200_000)));
        let push = |source: &str, key: &str| {
            let signature = format!("$(openssl dgst -sha256 -hmac {key} -r push.json | cut -d' ' -f1)");
            let curl = "curl -sk --noproxy '*' -o /dev/null -w '%{http_code}' --data-binary @push.json";
            sh(
                lab,
                &format!(
                    "{curl} -H X-Hub-Signature-256:sha256={signature} https://10.93.0.1:8443/1.0/sources/{source}/hook"
                ),
            )
        };
        assert_eq!([push("site", "another"), push("other", secret)], ["403", "403"]);
        assert_eq!(status(node, "site")["requested"].as_u64().unwrap_or(0), 0);
        assert_eq!(push("site", secret), "200");
        wait_cpus(lab, "2");
        for shown in [&["source", "show", "site"][..], &["export", "--with-sources"], &["audit", "list"]] {
            assert!(!node.run_ok(shown).contains(secret), "{shown:?}");
        }
    });
}

#[test]
fn drift_is_repaired_while_the_git_server_keeps_a_fetch_waiting() {
    with_server(|lab| {
        let (node, ca, token) = (&lab.nodes[0], serve_https(lab), format!("file:{}", lab.write("token", TOKEN)));
        let url = "https://10.93.0.1/repo/.git";
        node.run_ok(&["source", "add", "site", "--git", url, "--git-ca", &ca, "--token", &token, "--interval", "5s"]);
        wait_cpus(lab, "1");
        let pause = lab.write("pause", "");
        wait_for("the next fetch", TIMEOUT, || lab.dir.path().join("paused").exists());
        commit(lab, 2);
        node.run_ok(&["profile", "set", "web", "limits.cpu=9"]);
        wait_cpus(lab, "1");
        assert!(node.log().contains("waiting for the git server"));
        assert_eq!(status(node, "site")["reason"], "Applied", "the repair has waited for the fetch to fail");
        std::fs::remove_file(pause).expect("removed");
        wait_cpus(lab, "2");
    });
}
