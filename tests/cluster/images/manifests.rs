//! Images that manifests declare, and instances of manifests whose images are on other servers.

use super::with_site;

const SITE: &str = "
images:
- {name: shop/base, source: 'https://own.test#debian/12'}
instances:
- {name: web1, image: shop/base, state: running}
- {name: web2, image: shop/base, state: running}
- {name: build1, image: 'ubuntu:24.04', state: running}
";

#[test]
fn declared_images_are_validated_planned_pulled_exported_and_pruned() {
    with_site(3, "fake", |site| {
        let [twelve, thirteen, ubuntu] = ["debian/12", "debian/13", "24.04"].map(|it| site.publish(it, "20260101"));
        site.lab.write("site.yaml", &SITE.replace("https", "http").replace("ubuntu:", "ubunto:"));
        assert!(site.fails(0, "seedbed validate site.yaml", "no such remote").contains("address of an image server"));
        site.lab.write("site.yaml", SITE);
        site.fails(0, "seedbed plan site.yaml", "remote-image/shop/base");
        site.script("mkdir nothing", "");
        site.ok(0, "seedbed source add site --path $PWD/nothing", "");
        let apply = "seedbed apply --source site --prune site.yaml";
        site.ok(0, apply, "");
        site.ok(0, "lxc list --format csv --columns nsF", &format!("build1,RUNNING,{ubuntu}\nweb1,RUNNING,{twelve}\n"));
        assert_eq!(site.server.content.lock().n_downloads, 2, "each image comes once");
        site.ok(1, "seedbed plan --source site site.yaml", "");
        site.ok(1, "seedbed drift", "");
        let export = site.ok(2, "seedbed export --with-sources", "own.test#debian/12");
        assert!(export.contains("ubuntu:24.04") && !export.contains(&twelve), "{export}");

        site.lab.write("site.yaml", &(SITE.replace("/12", "/13") + "- {name: web3, image: shop/base}\n"));
        site.ok(1, apply, "");
        site.ok(1, "lxc list --format csv --columns nF", &format!("web2,{twelve}\nweb3,{thirteen}\n"));
        site.ok(1, "seedbed image remote list", "debian/13");

        site.lab.write("site.yaml", &SITE[SITE.find("instances:").expect("a section")..]);
        site.ok(2, apply, "");
        site.wait_images(&[&ubuntu]);

        site.lab.write("missing.yaml", "images: [{name: no/such, source: 'images:missing'}]");
        site.fails(0, "seedbed apply missing.yaml", "no container image");
        site.ok(0, "seedbed image remote delete no/such", "deleted");
    });
}
