//! The wait for an operation, against the answers of `operationWaitGet` in LXD's `lxd/operations.go`. Since 5.21 it sends the
//! status 200 first, and reports the end of the time limit and a failure in an error envelope.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixListener;

use seedbed_client::Client;
use serde_json::{Value, json};

const OPERATION: &str = "/1.0/operations/7";
const WAIT: &str = "/1.0/operations/7/wait?timeout=20";
const TIME_IS_OVER: &str = "context deadline exceeded";

fn error(message: &str) -> Value {
    json!({"type": "error", "error_code": 500, "error": message, "metadata": null})
}

fn operation(status_code: u16, err: &str) -> Value {
    json!({"type": "sync", "metadata": {
        "id": "7", "class": "task", "description": "", "created_at": "", "updated_at": "", "status": "",
        "status_code": status_code, "may_cancel": false, "err": err,
    }})
}

/// The result of a wait at a server that expects these requests.
async fn wait(script: Vec<(&'static str, Value)>) -> Result<(), String> {
    let dir = tempfile::tempdir().expect("a directory");
    let socket = dir.path().join("unix.socket");
    let listener = UnixListener::bind(&socket).expect("a socket");
    let server = std::thread::spawn(move || {
        for (path, answer) in script {
            let (stream, _) = listener.accept().expect("a client");
            let lines = BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
            assert_eq!(Vec::from_iter(lines)[0], format!("GET {path} HTTP/1.1"));
            let body = answer.to_string();
            write!(&stream, "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
                .expect("sent");
        }
    });
    let result = Client::foreign_unix(&socket).wait(OPERATION).await;
    // A request that was left out fails the script.
    let _it_may_have_ended = std::os::unix::net::UnixStream::connect(&socket);
    server.join().expect("the requests of the script");
    result.map(drop).map_err(|error| error.to_string())
}

#[tokio::test]
async fn a_wait_outlasts_its_time_limits_and_names_the_cause_of_a_failure() {
    let long = [(WAIT, operation(103, "")), (WAIT, error(TIME_IS_OVER)), (OPERATION, operation(103, ""))];
    assert_eq!(wait([&long[..], &[(WAIT, operation(200, ""))]].concat()).await, Ok(()));
    assert_eq!(wait(vec![(WAIT, error("no space left"))]).await, Err("no space left".to_owned()));
    let itself = vec![(WAIT, error(TIME_IS_OVER)), (OPERATION, operation(400, TIME_IS_OVER))];
    assert_eq!(wait(itself).await, Err(TIME_IS_OVER.to_owned()));
}
