//! Accessibility as axe-core judges it. `make ui` installs that.

use serde_json::json;

use super::browser::Browser;
use super::{fixture, screens, sh, with_site};

const AXE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/axe/node_modules/axe-core/axe.min.js");

/// What axe-core finds in the open page, on a dark phone and on a light desktop.
pub fn violations(browser: &mut Browser) -> Vec<String> {
    browser.value(&std::fs::read_to_string(AXE).expect("axe-core: make ui"));
    let (path, mut found) = (browser.value("location.pathname"), Vec::new());
    for (width, scheme) in [(360, "dark"), (1200, "light")] {
        browser.screen(width, scheme);
        let run = json!({"expression": fixture("axe.js"), "awaitPromise": true, "returnByValue": true});
        let answer = browser.call("Runtime.evaluate", run);
        let listed = answer["result"]["value"].as_array().unwrap_or_else(|| panic!("axe on {path}: {answer}"));
        found.extend(listed.iter().map(|violation| format!("{path}, {scheme}: {violation}")));
    }
    found
}

#[test]
#[ignore = "needs axe-core: make ui"]
fn axe_finds_nothing_on_any_screen() {
    with_site(|lab| {
        let (browser, mut found) = (&mut Browser::signed_in(lab, &lab.nodes[0]), Vec::new());
        sh(lab, "seedbed hold network/front --for 1h --reason repair");
        for (_, path, text) in screens(lab) {
            browser.open(&path);
            browser.sees(text);
            found.extend(violations(browser));
        }
        browser.press("?");
        browser.sees("Next and previous row");
        found.extend(violations(browser));
        sh(lab, "seedbed apply next.yaml --confirm 10m");
        for path in ["/ui/sign-in?secret=none", "/ui/none", "/ui?done=apply"] {
            browser.open(path);
            found.extend(violations(browser));
        }
        browser.click("Sign out");
        found.extend(violations(browser));
        assert!(found.is_empty(), "{}", found.join("\n"));

        browser.value("document.querySelector('main').append(document.createElement('input'))");
        browser.value("document.querySelector('h1').style.color = '#333'");
        let planted = violations(browser).concat();
        assert!(planted.contains("label:") && planted.contains("dark: \"color-contrast:"), "{planted}");
    });
}
