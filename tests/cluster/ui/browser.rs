//! A headless Chromium in a machine of the laboratory, driven by the DevTools protocol over a pipe.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::lab::{Lab, Node};

const LIMIT: Duration = Duration::from_secs(90);

/// Chromium reads descriptor 3 and writes 4. It refuses to start as root with its sandbox.
const START: &str = r#"[ "$(id -u)" = 0 ] && set -- --no-sandbox
exec chromium "$@" --headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
    --disable-component-update --disable-sync --disable-extensions --disable-dev-shm-usage --no-proxy-server \
    --hide-scrollbars --ignore-certificate-errors --remote-debugging-pipe --user-data-dir="$HOME/profile" \
    --no-startup-window 3<&0 4>&1 </dev/null >/dev/null 2>&1"#;

/// A browser with one tab.
pub struct Browser {
    process: Child,
    messages: Receiver<Value>,
    session: Value,
    calls: u64,
    origin: String,
    /// Exceptions of scripts, and violations of the content security policy.
    complaints: Vec<String>,
}

impl Browser {
    /// Starts one, and signs in at a member with a link of `seedbed ui`.
    pub fn signed_in(lab: &Lab, node: &Node) -> Self {
        let mut command = node.space.command("sh");
        command.args(["-c", START]);
        command.env("HOME", lab.dir.path()).env("TMPDIR", lab.dir.path()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().expect("start chromium");
        let (output, (sender, messages)) = (process.stdout.take().expect("piped"), channel::<Value>());
        std::thread::spawn(move || {
            for message in BufReader::new(output).split(0).map_while(Result::ok) {
                let _ = sender.send(serde_json::from_slice(&message).unwrap_or_default());
            }
        });
        let origin = format!("https://{}:8443", node.address);
        let mut browser = Self { process, messages, session: Value::Null, calls: 0, origin, complaints: Vec::new() };
        let tab = browser.call("Target.createTarget", json!({"url": "about:blank"}));
        let attached = browser.call("Target.attachToTarget", json!({"targetId": tab["targetId"], "flatten": true}));
        browser.session = attached["sessionId"].clone();
        browser.call("Log.enable", json!({}));
        browser.call("Runtime.enable", json!({}));
        browser.call("Emulation.setFocusEmulationEnabled", json!({"enabled": true}));
        browser.screen(1200, "light");
        browser.sign_in(node);
        browser
    }

    pub fn sign_in(&mut self, node: &Node) {
        let link = node.run_ok(&["ui"]).trim().replace(self.origin.as_str(), "");
        self.open(&link);
        self.audit();
        self.click("Open the cluster");
    }

    /// The result of a command; null when it has failed, as it may between two documents.
    pub fn call(&mut self, method: &str, params: Value) -> Value {
        self.calls += 1;
        let mut request = json!({"id": self.calls, "method": method, "params": params});
        if !self.session.is_null() {
            request["sessionId"] = self.session.clone();
        }
        self.process.stdin.as_mut().expect("piped").write_all(format!("{request}\0").as_bytes()).expect("a browser");
        loop {
            let mut message = self.messages.recv_timeout(LIMIT).unwrap_or_else(|cause| panic!("{method}: {cause}"));
            if message["id"] == self.calls {
                return message["result"].take();
            }
            if message["method"] == "Runtime.exceptionThrown" || message["params"]["entry"]["source"] == "security" {
                self.complaints.push(message.to_string());
            }
        }
    }

    /// The value of an expression in the page.
    pub fn value(&mut self, expression: &str) -> Value {
        let request = json!({"expression": expression, "returnByValue": true});
        self.call("Runtime.evaluate", request)["result"]["value"].clone()
    }

    /// Waits until an expression is true, and shows the page when it never is.
    #[track_caller]
    pub fn wait(&mut self, condition: &str) {
        let begun = Instant::now();
        while self.value(&format!("document.readyState == 'complete' && Boolean({condition})")) != true {
            assert!(begun.elapsed() < LIMIT, "never {condition}: {}", self.value("document.body.innerText"));
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// Waits until the page says something. All white space counts as one blank.
    #[track_caller]
    pub fn sees(&mut self, text: &str) {
        self.wait(&format!(r"document.body.innerText.replace(/\s+/g, ' ').includes({})", json!(text)));
    }

    /// Opens a path, and waits until its page is current.
    #[track_caller]
    pub fn open(&mut self, path: &str) {
        self.load(path);
        self.arrive();
    }

    /// Opens a path. The browser gives a request up when an address of its machine changes, so it tries again.
    #[track_caller]
    pub fn load(&mut self, path: &str) {
        self.value("window.isLeft = true");
        let target = json!({"url": format!("{}{path}", self.origin)});
        assert!(
            (0..3).any(|_| self.call("Page.navigate", target.clone())["errorText"].is_null()),
            "cannot open {path}"
        );
        self.wait("!window.isLeft");
    }

    /// The HTTP status of the page.
    pub fn status(&mut self) -> Value {
        self.value("performance.getEntriesByType('navigation')[0].responseStatus")
    }

    /// Clicks the first button or link with this text, and waits for the next page.
    #[track_caller]
    pub fn click(&mut self, label: &str) {
        let find = format!(
            "[...document.querySelectorAll('a, button:enabled')].find(it => it.textContent == {})",
            json!(label)
        );
        self.wait(&format!("(it => it && (it.click(), window.isLeft = true))({find})"));
        self.arrive();
    }

    /// Waits for the next page. A busy machine may be without a leader for a moment, and not every page follows by itself.
    #[track_caller]
    fn arrive(&mut self) {
        let is_outdated = "document.querySelector('main [role=alert]') && !location.pathname.startsWith('/ui/do/')";
        self.wait(&format!("!window.isLeft && !({is_outdated} && (location.reload(), window.isLeft = true))"));
    }

    /// Fills in the first field with this name.
    #[track_caller]
    pub fn fill(&mut self, name: &str, text: &str) {
        self.wait(&format!("document.querySelector('[name={name}]').value = {}", json!(text)));
    }

    pub fn press(&mut self, key: &str) {
        self.call("Input.dispatchKeyEvent", json!({"type": "keyDown", "key": key}));
    }

    pub fn screen(&mut self, width: u32, scheme: &str) {
        let size = json!({"width": width, "height": 860, "deviceScaleFactor": 1, "mobile": false});
        self.call("Emulation.setDeviceMetricsOverride", size);
        self.call(
            "Emulation.setEmulatedMedia",
            json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]}),
        );
    }

    /// What is not accessible in the page.
    pub fn barriers(&mut self) -> Value {
        self.value(&super::fixture("accessibility.js"))
    }

    /// Fails when the page is not accessible on a dark phone or on a light desktop, or when the browser has complained.
    #[track_caller]
    pub fn audit(&mut self) {
        for (width, scheme) in [(360, "dark"), (1200, "light")] {
            self.screen(width, scheme);
            let barriers = self.barriers();
            assert_eq!(barriers, json!([]), "{scheme}, {width} wide: {}", self.value("location.href"));
        }
        assert!(self.complaints.is_empty(), "{:#?}", self.complaints);
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // The laboratory ends its helpers with the namespace.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
