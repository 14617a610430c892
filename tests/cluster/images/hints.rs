//! Hints are typed as they are printed, while objects of the same names exist in another project.

use super::{Site, with_site};

const SHOP: &str = "
projects: [{name: shop, config: {features.images: false, features.profiles: false, features.storage.volumes: true}}]
storage_volumes: [{name: orders, pool: data, project: shop, delete: allow, members: {node2: {}}}]
instances: [{name: db, project: shop, image: 'images:debian/12', state: running, delete: allow}]
";

/// Types the commands of the hint that contains `mark`.
fn follow(site: &Site<'_>, said: &str, mark: &str) {
    let hint = said.lines().find(|line| line.contains(mark)).unwrap_or_else(|| panic!("{mark}:\n{said}"));
    let commands = &hint[hint.find("seedbed ").expect(hint)..];
    commands.split("; ").for_each(|command| drop(site.ok(0, command, "")));
}

#[test]
fn hints_name_the_project_and_the_member() {
    with_site(3, "fake", |site| {
        let [twelve, thirteen] = ["debian/12", "debian/13"].map(|alias| site.publish(alias, "20260101"));
        site.lab.write("namesakes.yaml", &SHOP.replace(" project: shop,", "").replace("node2: {}", "'*': {}"));
        site.ok(0, "seedbed apply namesakes.yaml", "");
        site.script("mkdir site", "");
        site.lab.write("site/shop.yaml", SHOP);
        site.ok(0, "seedbed apply site", "");

        let newer = SHOP.replace("debian/12", "debian/13");
        site.lab.write("site/shop.yaml", &newer);
        follow(site, &site.fails(0, "seedbed apply site", "rebuild: allow"), "seedbed rebuild");
        site.ok(0, "seedbed apply site", "");
        site.ok(0, "lxc list --project shop --format csv --columns nsF", &format!("db,RUNNING,{thirteen}"));

        site.ok(0, "seedbed source add site --path $PWD/site --prune", "");
        let said = site.fails(0, "seedbed source sync site", "SB084");
        for mark in ["adopt project/", "adopt instance/", "adopt storage-volume/"] {
            follow(site, &said, mark);
        }
        site.ok(0, "seedbed source sync site", "Ready");
        site.ok(0, "seedbed source suspend site --for 1h", "");
        let old = "storage_volumes: [{name: old, pool: data, project: shop, members: {node2: {}}}]";
        site.ok(0, &format!("seedbed apply {}", site.lab.write("old.yaml", old)), "");
        site.lab.write("site/shop.yaml", &newer.replace("name: orders", "name: orders, renamed_from: old"));
        follow(site, &site.fails(0, "seedbed plan site --source site", "both exist"), "volume delete");

        site.ok(0, "lxc list --format csv --columns nsF", &format!("db,RUNNING,{twelve}"));
        let volumes = |project: &str| site.ok(0, &format!("lxc storage volume list data --project {project}"), "");
        assert_eq!([volumes("default"), volumes("shop")].map(|list| list.matches("orders").count()), [3, 0]);
    });
}
