//! Images: sent to one member, kept by several, and named, exported and deleted through any.

use std::io::Cursor;
use std::time::Duration;

use hyper::{Method, Request};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;

use super::{Machine, three};
use seedbed_api::{Image, ImageAliasEntry, Operation};
use seedbed_client::{BodyReader, ClientError, body, reader_body};
use seedbed_host::Fingerprint;

/// An image that has nothing in it but this property.
fn archive(description: &str) -> Vec<u8> {
    let text = format!("architecture: x86_64\ncreation_date: 1700000000\nproperties: {{description: {description}}}\n");
    let mut header = tar::Header::new_gnu();
    header.set_size(text.len() as u64);
    header.set_mode(0o644);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    let mut archive = tar::Builder::new(Vec::new());
    archive.append_data(&mut header, "metadata.yaml", text.as_bytes()).expect("added");
    archive.into_inner().expect("an archive")
}

async fn import(
    machine: &Machine,
    path: &str,
    file: Vec<u8>,
    headers: &[(&str, &str)],
) -> Result<Operation, ClientError> {
    let mut request = Request::post(path).header("content-type", "application/octet-stream");
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let request = request.body(reader_body(Cursor::new(file))).expect("a request");
    let answer = machine.client.upload(request).await?;
    machine.client.wait(&answer.operation().expect("an operation")).await
}

fn fingerprint_of(operation: &Operation) -> String {
    let metadata = operation.metadata.as_ref().expect("metadata");
    metadata["fingerprint"].as_str().expect("a fingerprint").to_owned()
}

/// How many machines have the files of an image.
async fn copies(machines: &[Machine], image: &str) -> usize {
    let image: Fingerprint = image.parse().expect("a fingerprint");
    let mut count = 0;
    for machine in machines {
        let found = machine.daemon.server().host.images.observe(&image).await.expect("looked");
        count += usize::from(found.is_some());
    }
    count
}

/// Waits until this many machines have them: they are removed after the answer.
async fn wait_copies(machines: &[Machine], image: &str, expected: usize) {
    for _ in 0..9000 {
        if copies(machines, image).await == expected {
            return;
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
    panic!("{} machines have the image, not {expected}", copies(machines, image).await);
}

async fn delete(machine: &Machine, path: &str) -> Result<(), ClientError> {
    let answer = machine.client.send(Method::DELETE, path, bytes::Bytes::new()).await?;
    machine.client.wait(&answer.operation().expect("an operation")).await.map(|_| ())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_image_goes_to_one_member_and_is_there_for_all_until_it_is_deleted() {
    let machines = three().await;
    let file = archive("a small one");
    let headers = [
        ("x-lxd-filename", "busybox.tar"),
        ("x-lxd-aliases", "alias=busybox"),
        ("x-lxd-properties", "os=Busybox"),
        ("x-lxd-public", "false"),
    ];
    let operation = import(&machines[1], "/1.0/images", file.clone(), &headers).await.expect("imported");
    let image = fingerprint_of(&operation);
    assert_eq!(operation.metadata.expect("metadata")["size"], json!(file.len().to_string()), "text, as in LXD");
    assert_eq!(copies(&machines, &image).await, 3, "the operation waits for the copies");
    let all: Vec<Image> = machines[0].client.get("/1.0/images?recursion=1&filter=").await.expect("a list");
    let [shown] = all.as_slice() else { panic!("{all:?}") };
    assert_eq!((shown.fingerprint.as_str(), shown.aliases[0].name.as_str()), (image.as_str(), "busybox"));
    assert_eq!(json!(shown.put.properties), json!({"description": "a small one", "os": "Busybox"}));
    assert_eq!((shown.filename.as_str(), shown.created_at.as_str()), ("busybox.tar", "2023-11-14T22:13:20Z"));
    let urls = |filter: &'static str| machines[0].client.get::<Vec<String>>(filter);
    assert_eq!(urls("/1.0/images").await.expect("a list"), [format!("/1.0/images/{image}")]);
    assert_eq!(urls("/1.0/images?filter=properties.os%20eq%20Debian").await.expect("a list"), [""; 0]);
    let again = import(&machines[2], "/1.0/images", file.clone(), &[]).await.expect_err("it is there");
    assert_eq!(again.to_string(), "Image with same fingerprint already exists");
    assert_eq!(copies(&machines, &image).await, 3, "what is there stays");

    let export = Request::get(format!("/1.0/images/{}/export", &image[..12])).body(body(bytes::Bytes::new()));
    let response = machines[2].client.download(export.expect("a request")).await.expect("exported");
    let disposition = response.headers()["content-disposition"].to_str().expect("text").to_owned();
    assert_eq!(disposition, format!("inline;filename={image}.tar"));
    let mut exported = Vec::new();
    BodyReader::new(response.into_body()).read_to_end(&mut exported).await.expect("read");
    assert!(exported == file);

    let short = delete(&machines[0], &format!("/1.0/images/{}", &image[..6])).await.expect_err("too short");
    assert_eq!(short.status(), Some(404));
    delete(&machines[0], &format!("/1.0/images/{}", &image[..12])).await.expect("deleted");
    assert_eq!(urls("/1.0/images").await.expect("a list"), [""; 0]);
    wait_copies(&machines, &image, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn aliases_are_given_moved_renamed_and_taken() {
    let machine = Machine::start().await;
    let client = &machine.client;
    let mut images = Vec::new();
    for description in ["one", "two"] {
        let imported = import(&machine, "/1.0/images", archive(description), &[]).await.expect("imported");
        images.push(fingerprint_of(&imported));
    }
    let all = "/1.0/images/aliases";
    let new = json!({"name": "debian/12", "description": "stable", "target": images[0]});
    client.post::<Value>(all, &new).await.expect("given");
    let taken = client.post::<Value>(all, &new).await.expect_err("given already");
    assert_eq!((taken.status(), taken.to_string().as_str()), (Some(409), "Alias 'debian/12' already exists"));
    // Clients escape the slash, or do not.
    for path in ["/1.0/images/aliases/debian%2F12", "/1.0/images/aliases/debian/12"] {
        let entry: ImageAliasEntry = client.get(path).await.expect(path);
        assert_eq!((entry.target.as_str(), entry.description.as_str()), (images[0].as_str(), "stable"));
    }
    let moved = json!({"description": "", "target": images[1]});
    client.put::<Value>("/1.0/images/aliases/debian%2F12", &moved).await.expect("moved");
    client.post::<Value>("/1.0/images/aliases/debian%2F12", &json!({"name": "bookworm"})).await.expect("renamed");
    let entries: Vec<ImageAliasEntry> = client.get(&format!("{all}?recursion=1")).await.expect("a list");
    let [entry] = entries.as_slice() else { panic!("{entries:?}") };
    assert_eq!((entry.name.as_str(), entry.target.as_str()), ("bookworm", images[1].as_str()));
    client.delete::<Value>("/1.0/images/aliases/bookworm").await.expect("taken");
    let gone = client.get::<Value>("/1.0/images/aliases/bookworm").await.expect_err("gone");
    assert_eq!((gone.status(), gone.to_string().as_str()), (Some(404), "Image alias not found"));
    assert_eq!(client.get::<Vec<String>>("/1.0/images").await.expect("a list").len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn files_stay_as_long_as_any_project_has_the_image() {
    let machine = Machine::start().await;
    machine.client.post::<Value>("/1.0/projects", &json!({"name": "shop", "config": {}})).await.expect("a project");
    let mut image = String::new();
    for path in ["/1.0/images", "/1.0/images?project=shop"] {
        image = fingerprint_of(&import(&machine, path, archive("shared"), &[]).await.expect("imported"));
    }
    let machines = [machine];
    delete(&machines[0], &format!("/1.0/images/{image}")).await.expect("deleted");
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert_eq!(copies(&machines, &image).await, 1, "the shop has it");
    delete(&machines[0], &format!("/1.0/images/{image}?project=shop")).await.expect("deleted");
    wait_copies(&machines, &image, 0).await;
    let wrong = import(&machines[0], "/1.0/images", b"no image".to_vec(), &[]).await.expect_err("no image");
    assert!(wrong.to_string().contains("not an archive"), "{wrong}");
}
