//! Writes files, runs commands and makes probes in an instance, through the API of its server.

use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use seedbed_kinds::instance::service::COMMAND_LIMIT;
use seedbed_kinds::instance::service::files::FILE_BYTES_MAX;
use serde_json::json;

use super::requests::{delete, send};
use super::turn;
use crate::paths;
use crate::snapshot::guest_files::{GuestFile, PERMISSIONS};
use seedbed_client::{Client, ClientError, body};
use seedbed_host::health::{CheckFailure, HealthProbe};
use seedbed_model::Key;

/// The API cannot connect to a port of an instance, so programs of the guest do. The arguments are the address, the port and the seconds.
const TCP_PROBE: &str = r#"
if command -v bash >/dev/null; then exec bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2"; fi
if command -v nc >/dev/null; then exec nc -w "$3" "$1" "$2" </dev/null >/dev/null; fi
echo "a tcp check needs bash or nc in the instance"; exit 1"#;

/// The path is the fourth argument. The first status decides. The wget of busybox cannot be kept from following a
/// redirect, so it is ended after that line.
const HTTP_PROBE: &str = r#"
unset http_proxy all_proxy ALL_PROXY
if command -v curl >/dev/null; then exec curl -gfsS -o /dev/null -m "$3" -H 'Host: localhost' -A seedbed "http://$1:$2$4"; fi
if command -v wget >/dev/null; then
    sh -c 'echo $$; exec wget -S -O /dev/null --header "Host: localhost" -U seedbed "$0"' "http://$1:$2$4" 2>&1 | {
        read -r pid
        while read -r line; do
            last=${line:-$last}
            case $line in HTTP/?.?" "[2-9]*) kill "$pid" 2>/dev/null; break; esac
        done
        case $last in HTTP/?.?" "[23]*) exit 0; esac
        echo "$last"; exit 1
    }
    exit
fi
echo "an http check needs curl or wget in the instance"; exit 1"#;

/// One instance.
#[derive(Clone, Copy)]
pub struct GuestAccess<'a> {
    pub client: &'a Client,
    pub instance: &'a Key,
}

impl GuestAccess<'_> {
    pub async fn read(self, path: &str) -> GuestFile {
        GuestFile::read(self.client, self.instance, path).await
    }

    /// Whether the server lists the root directory. Unlike a read, this waits for its turn among earlier requests.
    pub async fn serves_files(self) -> bool {
        self.client.send(Method::GET, &paths::of_file(self.instance, "/"), Bytes::new()).await.is_ok()
    }

    pub async fn delete(self, path: &str) -> Result<(), ClientError> {
        delete(self.client, &paths::of_file(self.instance, path)).await
    }

    /// A server writes into an existing file, follows a link, and keeps the owner and the mode. Where that will not do, the new file is
    /// first written beside the old one. In a running instance, `mv` then replaces it atomically.
    pub async fn write(self, path: &str, (uid, gid, mode): (u32, u32, u32), text: &[u8]) -> Result<(), ClientError> {
        let (found, attributes) = (self.read(path).await, (uid, gid, mode & PERMISSIONS));
        if !matches!(found, GuestFile::Regular { .. } | GuestFile::Symlink(_)) {
            return self.post(path, "file", attributes, text).await;
        }
        // That keeps its hard links and extended attributes, and works on a mount point.
        if let GuestFile::Regular { text: old, attributes: own } = &found
            && *own == attributes
        {
            let written = self.post(path, "file", attributes, text).await;
            if written.is_err() && old.len() <= FILE_BYTES_MAX {
                let _the_first_error_counts = self.post(path, "file", attributes, old).await;
            }
            return written;
        }
        let new = format!("{}/.seedbed-new", path.rsplit_once('/').unwrap_or_default().0);
        let replaced = async {
            self.delete(&new).await?;
            self.post(&new, "file", attributes, text).await?;
            if self.run(&["mv", "-fT", &new, path].map(str::to_owned), COMMAND_LIMIT).await.is_err() {
                self.delete(&new).await?;
                self.delete(path).await?;
                self.post(path, "file", attributes, text).await?;
            }
            Ok(())
        };
        replaced.await.and(self.delete(&new).await)
    }

    pub async fn post(
        self,
        path: &str,
        kind: &str,
        (uid, gid, mode): (u32, u32, u32),
        text: &[u8],
    ) -> Result<(), ClientError> {
        let mut request = hyper::Request::post(paths::of_file(self.instance, path));
        let mode = format!("{:04o}", mode & PERMISSIONS);
        for (name, value) in [("type", kind), ("uid", &uid.to_string()), ("gid", &gid.to_string()), ("mode", &mode)] {
            request = paths::file_headers(name).into_iter().fold(request, |request, name| request.header(name, value));
        }
        let request = request.body(body(Bytes::from(text.to_owned())));
        let invalid =
            |cause: hyper::http::Error| ClientError::Protocol { target: path.to_owned(), cause: cause.to_string() };
        self.client.upload(request.map_err(invalid)?).await.map(drop)
    }

    /// Runs a command as root. One that exceeds the limit goes on in the instance.
    pub async fn run(self, command: &[String], limit: Duration) -> Result<(), CheckFailure> {
        let program = command.first().map_or("", String::as_str);
        let (path, request) =
            (paths::below_object(self.instance, "/exec", None), json!({ "command": command, "record-output": true }));
        let ended = tokio::time::timeout(limit, send(self.client, Method::POST, &path, &request, None)).await;
        let ended = ended.map_err(|_| CheckFailure::new(format!("`{program}` did not exit within {limit:?}")))?;
        let ended = ended.map_err(|error| CheckFailure::new(format!("cannot run `{program}`: {error}")))?;
        let mut output = String::new();
        for log in ["1", "2"].iter().filter_map(|stream| ended["output"][stream].as_str()) {
            let log = format!("{}{}", log.split('?').next().unwrap_or(log), paths::query(&self.instance.project, None));
            if ended["return"] != 0 {
                output.extend(
                    self.client
                        .send(Method::GET, &log, Bytes::new())
                        .await
                        .iter()
                        .map(|it| String::from_utf8_lossy(&it.body)),
                );
            }
            let _the_server_expires_its_logs = delete(self.client, &log).await;
        }
        match ended["return"] == 0 {
            true => Ok(()),
            false => Err(CheckFailure { cause: format!("`{program}` exited with {}", ended["return"]), output }),
        }
    }

    /// As on a member, a port is tried on the loopback address, and then on the other addresses of the instance.
    pub async fn probe(self, probe: &HealthProbe, limit: Duration) -> Result<(), CheckFailure> {
        let (script, port, path, cause) = match probe {
            HealthProbe::Exec(command) => return self.run(command, limit).await,
            HealthProbe::Tcp(port) => (TCP_PROBE, port, "", format!("port {port} accepts no connection")),
            HealthProbe::Http(port, path) => {
                (HTTP_PROBE, port, path.as_str(), format!("GET {path} on port {port} failed"))
            }
        };
        let command = |address: &str| {
            let host =
                if address.contains(':') && !path.is_empty() { format!("[{address}]") } else { address.to_owned() };
            ["sh", "-c", script, "probe", &host, &port.to_string(), &limit.as_secs().to_string(), path]
                .map(str::to_owned)
        };
        let Err(failure) = self.run(&command("127.0.0.1"), limit).await else { return Ok(()) };
        if !["HTTP/", "returned error"].iter().any(|answer| failure.output.contains(answer)) {
            for address in turn::addresses(self.client, self.instance).await.unwrap_or_default() {
                if self.run(&command(&address), limit).await.is_ok() {
                    return Ok(());
                }
            }
        }
        Err(CheckFailure { cause, output: if failure.output.is_empty() { failure.cause } else { failure.output } })
    }
}
