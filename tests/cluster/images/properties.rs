//! What instances get from their images: the keys `image.*`, requirements and profiles.

use serde_json::{Value, json};

use super::{Site, with_site};

fn publish(site: &Site<'_>, alias: &str, fields: &Value) {
    site.publish(alias, "20260101");
    let product = &mut site.server.content.lock().products[alias];
    product.as_object_mut().expect("a product").extend(fields.as_object().cloned().expect("fields"));
}

#[test]
fn instances_have_the_properties_of_their_images_and_take_any_others() {
    with_site(1, "fake", |site| {
        publish(site, "debian", &json!({"os": "Debian", "release": "bookworm"}));
        publish(site, "alpine", &json!({"os": "Alpine"}));
        for (line, expected) in [
            ("lxc init ubuntu:debian c1 -c image.os=Other -c image.note=mine", ""),
            ("lxc init ubuntu:alpine c2", ""),
            ("lxc image list os=Debian --format csv --columns d", "(20260101)"),
            (
                "lxc list --format csv --columns n,image.os,image.serial,image.note",
                "c1,Debian,20260101,mine\nc2,Alpine,",
            ),
            ("lxc config unset c1 image.serial", ""),
            ("lxc copy c1 c3", ""),
            ("lxc snapshot c1 before", ""),
            ("seedbed rebuild ubuntu:alpine c1", ""),
            ("lxc list --format csv --columns n,image.os,image.release,image.serial", "c1,Alpine,,20260101\n"),
            ("lxc restore c1 before", ""),
            ("lxc list image.os=Debian --format csv --columns n,image.serial", "c1,\nc3,\nexit"),
        ] {
            site.ok(0, line, expected);
        }
        site.fails(0, "lxc profile set default image.os=Debian", "cannot be set in profiles");
    });
}

#[test]
fn the_keys_of_declared_instances_are_no_drift_and_no_change() {
    with_site(1, "fake", |site| {
        publish(site, "debian", &json!({"os": "Debian", "release": "bookworm"}));
        publish(site, "alpine", &json!({"os": "Alpine", "release": "edge"}));
        site.ok(0, "seedbed image copy images:debian --alias here", "");
        let manifest = "images: [{name: declared, source: 'images:debian'}]\ninstances:\n- {name: a, image: here}\n\
                        - {name: b, image: declared}\n- {name: c, image: 'images:debian', config: {image.os: Mine}}\n";
        site.lab.write("site.yaml", manifest);
        site.fails(0, "seedbed plan site.yaml", "image.* from the image");
        site.ok(0, "seedbed apply site.yaml", "");
        let is_settled = |keys: &str| {
            site.ok(0, "lxc list --format csv --columns n,image.os,image.release", keys);
            site.ok(0, "seedbed plan site.yaml", "nothing to change");
            site.ok(0, "seedbed drift", "");
        };
        is_settled("a,Debian,bookworm\nb,Debian,bookworm\nc,Mine,bookworm\n");
        site.ok(0, "seedbed rebuild images:alpine a", "");
        site.ok(0, "seedbed rebuild images:alpine c", "");
        is_settled("a,Alpine,edge\nb,Debian,bookworm\nc,Mine,edge\n");
        let export = site.ok(0, "seedbed export", "image.os: Mine");
        assert!(!export.contains("image.release"), "{export}");
    });
}

#[test]
fn the_requirements_and_the_profiles_of_an_image_are_obeyed() {
    with_site(1, "fake", |site| {
        publish(site, "nested", &json!({"requirements": {"nesting": "true"}}));
        publish(site, "old", &json!({"lxd_requirements": {"cgroup": "v1"}}));
        site.ok(0, "lxc init ubuntu:nested c1", "");
        site.fails(0, "lxc start c1", "lxc config set c1 security.nesting=true");
        site.ok(0, "lxc launch ubuntu:nested c2 -c security.nesting=true", "");
        site.ok(0, "lxc init ubuntu:old c3", "");
        site.fails(0, "lxc start c3", "requires cgroup v1");
        site.ok(0, "lxc config unset c3 image.requirements.cgroup", "");
        site.ok(0, "lxc restart c2", "");

        site.ok(0, "seedbed image copy images:old --alias bare", "");
        site.ok(0, "echo 'profiles: []' | lxc image edit bare", "");
        site.fails(0, "lxc init bare c4", "No root device could be found");
        site.ok(0, "lxc init bare c4 --storage data", "");
        site.ok(0, "lxc config show c4", "profiles: []");
    });
}
