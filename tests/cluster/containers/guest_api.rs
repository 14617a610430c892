//! The guest API, through the sockets that containers see.

use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;

use serde_json::{Value, json};
use tokio_tungstenite::tungstenite;

use super::{TIMEOUT, init_of, run, sh, with_members};
use crate::lab::wait_for;

fn connect(init: u32, directory: &str) -> std::io::Result<UnixStream> {
    let stream = UnixStream::connect(format!("/proc/{init}/root/dev/{directory}/sock"))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    Ok(stream)
}

/// The status and the body of a response. HTTP/1.0 has no chunks, and ends the connection.
fn request(mut stream: UnixStream, line: &str) -> (u16, String) {
    write!(stream, "{line} HTTP/1.0\r\n\r\n").expect("sent");
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("a response");
    let (head, body) = text.split_once("\r\n\r\n").expect("a head");
    (head[9..12].parse().expect("a status"), body.to_owned())
}

fn get(init: u32, path: &str) -> (u16, String) {
    request(connect(init, "lxd").expect("a socket"), &format!("GET {path}"))
}

fn get_json(init: u32, path: &str) -> Value {
    serde_json::from_str(&get(init, path).1).expect("JSON")
}

#[test]
fn a_guest_reads_its_own_keys_and_no_others() {
    with_members(1, |lab| {
        let long = "c".repeat(63);
        run(lab, "profile set default cloud-init.vendor-data=shared");
        run(lab, "launch busybox c1 --config user.secret=one --config environment.TOKEN=hidden");
        run(lab, &format!("launch busybox {long} --config user.other=two"));
        let (one, two) = (init_of(lab, "c1"), init_of(lab, &long));
        assert_eq!(get_json(one, "/"), json!(["/1.0"]));
        assert_eq!(get_json(one, "/1.0")["instance_type"], "container");
        let keys = json!(["/1.0/config/cloud-init.vendor-data", "/1.0/config/user.secret"]);
        assert_eq!(get_json(one, "/1.0/config"), keys);
        for (init, path, status, body) in [
            (one, "/1.0/config/user.secret", 200, "one"),
            (one, "/1.0/config/user%2Esecret", 200, "one"),
            (two, "/1.0/config/user.other", 200, "two"),
            (two, "/1.0/config/user.secret?instance=c1", 404, "not found\n"),
            (one, "/1.0/config/environment.TOKEN", 403, "not authorized\n"),
            (one, "/1.0/config/limits.cpu", 403, "not authorized\n"),
            (one, "/1.0/instances", 404, "404 page not found\n"),
        ] {
            assert_eq!(get(init, path), (status, body.to_owned()), "{path}");
        }
        assert_eq!(request(connect(one, "incus").expect("a socket"), "GET /1.0/config/user.secret").1, "one");
        assert_eq!(request(connect(one, "lxd").expect("a socket"), "PUT /1.0/config/user.secret").0, 405);
        assert!(get(one, "/1.0/meta-data").1.ends_with("\nlocal-hostname: c1\n"));
        let devices = get_json(one, "/1.0/devices");
        assert_eq!(devices["eth0"]["hwaddr"], sh(lab, "c1", "cat /sys/class/net/eth0/address"));
        assert_eq!(sh(lab, "c1", "busybox stat -c %u:%a /dev/lxd/sock"), "0:600");
        assert!(sh(lab, "c1", "busybox rm /dev/lxd/sock; true").contains("Permission denied"));

        let idle: Vec<UnixStream> = (0..40).map(|_| connect(one, "lxd").expect("accepted or queued")).collect();
        assert_eq!(get(two, "/1.0/config/user.other").1, "two", "each container has its own connections");
        drop(idle);
        assert_eq!(get(one, "/1.0/config/user.secret").1, "one");
    });
}

#[test]
fn the_socket_follows_its_key_and_outlasts_the_daemon() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1 --config security.devlxd=false --config user.a=1");
        let init = init_of(lab, "c1");
        assert_eq!(sh(lab, "c1", "ls /dev/lxd"), "");
        run(lab, "config unset c1 security.devlxd");
        let meta_data = get(init, "/1.0/meta-data");
        for stop in [crate::lab::Node::kill9, crate::lab::Node::stop] {
            stop(&mut lab.nodes[0]);
            lab.nodes[0].start();
            wait_for("the socket of the next daemon", TIMEOUT, || connect(init, "lxd").is_ok());
            assert_eq!(get(init, "/1.0/meta-data"), meta_data);
        }
        lab.nodes[0].wait_ready();
        run(lab, "config set c1 user.a=2");
        assert_eq!(get(init, "/1.0/config/user.a").1, "2");
        let (mut listener, _) =
            tungstenite::client("ws://lxd/1.0/events", connect(init, "lxd").expect("a socket")).expect("a websocket");
        run(lab, "config set c1 security.devlxd=false");
        assert!(listener.read().expect("its end").is_close());
        assert_eq!(sh(lab, "c1", "ls /dev/incus"), "");
    });
}

#[test]
fn changes_arrive_on_a_websocket_and_as_a_stream() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1 --config user.a=1");
        run(lab, "launch busybox c2");
        let socket = || connect(init_of(lab, "c1"), "lxd").expect("a socket");
        let (mut websocket, _) = tungstenite::client("ws://lxd/1.0/events", socket()).expect("a websocket");
        let mut stream = socket();
        write!(stream, "GET /1.0/events?type=device HTTP/1.0\r\n\r\n").expect("sent");
        let mut lines = BufReader::new(stream).lines().map(|line| line.expect("a line"));
        lines.find(String::is_empty).expect("the end of the head");
        for line in [
            "config set c2 user.a=foreign",
            "config set c1 limits.processes=90",
            "config set c1 user.a=2",
            "config device add c1 d disk source=/usr/share path=/mnt",
            "config device set c1 d path=/srv",
            "config device remove c1 d",
        ] {
            run(lab, line);
        }
        let parsed = |text: &str| {
            let event: Value = serde_json::from_str(text).expect("JSON");
            assert!(event["timestamp"].is_string(), "{event}");
            json!([event["type"], event["metadata"]])
        };
        let mut next = || parsed(websocket.read().expect("an event").to_text().expect("text"));
        assert_eq!(next(), json!(["config", {"key": "user.a", "old_value": "1", "value": "2"}]));
        for (action, path) in [("added", "/mnt"), ("updated", "/srv"), ("removed", "/srv")] {
            let config = json!({"type": "disk", "source": "/usr/share", "path": path});
            let expected = json!(["device", {"action": action, "name": "d", "config": config}]);
            assert_eq!((next(), parsed(&lines.next().expect("an event"))), (expected.clone(), expected));
        }
        let _it_may_be_cut_off = websocket.send(tungstenite::Message::binary(vec![0; 1 << 20]));
        assert!(websocket.read().is_err(), "a large message ends the connection");
    });
}
