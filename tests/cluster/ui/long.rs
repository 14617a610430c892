//! The page with many objects, and its pictures.

use std::time::Instant;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::browser::Browser;
use super::{screens, sh, with_site};

#[test]
#[ignore = "takes a minute: make ui"]
fn ten_thousand_objects_make_small_pages_with_the_worst_first() {
    with_site(|lab| {
        let profiles: Vec<String> = (0..10_000).map(|number| format!("- {{name: p{number:05}}}\n")).collect();
        // An unoptimised program on a busy machine would not commit them in time as one entry.
        for part in profiles.chunks(1000) {
            lab.write("many.yaml", &format!("profiles:\n{}", part.concat()));
            sh(lab, "seedbed apply many.yaml > /dev/null");
        }
        sh(lab, "seedbed storage create zz dir --target node1");
        let mut browser = Browser::signed_in(lab, &lab.nodes[0]);
        browser.wait("document.querySelector('tbody a').textContent == 'storage-pool/zz'");
        browser.wait(r"/1 to 100 of 100\d\d, worst first; 99\d\d left out/.test(document.body.innerText)");
        browser.audit();
        browser.press("ArrowRight");
        browser.sees("101 to 200 of");
        browser.open("/ui?q=p0999+-p09990");
        browser.wait("document.querySelectorAll('tbody tr').length == 9");
        for (name, path, _) in screens(lab) {
            let begun = Instant::now();
            browser.open(&path);
            let elements = browser.value("document.querySelectorAll('*').length").as_u64().expect("a number");
            println!("{name}: {elements} elements in {:?}: {}", begun.elapsed(), browser.value("document.title"));
            assert_eq!(browser.status(), 200, "{name}");
            assert!(elements < 2000, "{name}");
        }
    });
}

#[test]
#[ignore = "makes the pictures of the documentation: make ui"]
fn every_screen_is_pictured() {
    with_site(|lab| {
        let browser = &mut Browser::signed_in(lab, &lab.nodes[0]);
        for (name, path, text) in screens(lab) {
            browser.open(&path);
            browser.sees(text);
            picture(browser, name);
        }
        super::sources::start_shop(lab);
        super::sources::commit(lab, "false", "Move the database to port 5433");
        for (name, path, text) in [
            ("source", "/ui/sources/shop", "1 of 3 failed"),
            ("instance", "/ui/objects/instance/app-1", "will undo a stop"),
        ] {
            browser.open(path);
            browser.sees(text);
            picture(browser, name);
        }
        sh(lab, "seedbed apply --plan database --confirm 2m");
        lab.nodes[2].kill9();
        browser.open("/ui");
        browser.sees("node3 does not answer.");
        browser.screen(1200, "dark");
        picture(browser, "silent");
        browser.screen(390, "light");
        picture(browser, "phone");
    });
}

#[test]
#[ignore = "makes pictures: make ui"]
fn a_rollback_and_kept_data_are_pictured() {
    with_site(|lab| {
        sh(lab, &super::fixture("rolled_back.sh"));
        let history = lab.nodes[0].get("/1.0/seedbed/history").expect("the history");
        let commit = format!("/ui/history/{}", history[1]["revision"]);
        let browser = &mut Browser::signed_in(lab, &lab.nodes[0]);
        for (name, path, text) in [
            ("retry", "/ui/sources/wiki", "Retry"),
            ("diff", commit.as_str(), "+ port = 8080"),
            ("kept", "/ui", "Kept data"),
            ("rebuilt", "/ui/objects/instance/notes", "Kept data"),
        ] {
            browser.open(path);
            browser.sees(text);
            browser.audit();
            let height = browser.value("document.documentElement.scrollHeight");
            let whole = json!({"width": 1200, "height": height, "deviceScaleFactor": 1, "mobile": false});
            browser.call("Emulation.setDeviceMetricsOverride", whole);
            picture(browser, name);
        }
    });
}

/// Saves the screen, and its HTML for whoever works on the style.
fn picture(browser: &mut Browser, name: &str) {
    browser.wait("!document.querySelector('[data-version]') || document.getElementById('live').textContent == 'Live'");
    let shot = browser.call("Page.captureScreenshot", json!({}));
    let html = browser.value("'<!DOCTYPE html>' + document.documentElement.outerHTML");
    let path = format!("{}/ui-{name}", env!("CARGO_TARGET_TMPDIR"));
    let png = STANDARD.decode(shot["data"].as_str().expect("a picture")).expect("base64");
    std::fs::write(format!("{path}.png"), png).expect("write a picture");
    std::fs::write(format!("{path}.html"), html.as_str().expect("text")).expect("write a page");
}
