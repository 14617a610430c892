//! `init --preseed --trust-certificates`: the section `certificates` is applied, as Incus does.

use seedbed_kinds::certificate::is_declared_only_for_lxd;
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::Dialect;
use seedbed_model::{Code, Finding, suggest};
use seedbed_terminal::input::Input;

/// Declares all entries of the section, and makes errors of the invalid ones.
pub fn declare(input: &mut Input) {
    let is_of_section = |it: &Finding| it.place.as_ref().is_some_and(|at| at.pointer.starts_with("/certificates"));
    let others = std::mem::take(&mut input.loaded.desired.objects);
    let of_incus = input.read_as(Dialect::Of(Product::Incus));
    let (objects, findings) = (&mut input.loaded.desired.objects, &mut input.loaded.findings);
    objects.retain(|key, _| is_declared_only_for_lxd(key.kind.as_str()));
    findings.retain(|it| !is_of_section(it));
    findings.extend(of_incus.into_iter().filter(|it| is_of_section(it) && it.code != Code::SeedbedOnly));
    for server in objects.values().filter(|declared| declared.spec.text("type") == "server") {
        let error = Code::InvalidCertificate.error("a Seedbed cluster trusts a server only when it joins");
        findings.push(
            error
                .at(server.place(&["type"]))
                .helping(format!("remove the entry, and run: {}", suggest!("cluster add NAME"))),
        );
    }
    objects.extend(others);
}

/// Whether the file has entries that are not declared.
pub fn are_left_out(input: &Input) -> bool {
    input.loaded.findings.iter().any(|finding| finding.code == Code::UnsupportedSection)
}

/// A line for each declared client.
pub fn trusted(input: &Input) -> Vec<String> {
    let all = input.loaded.desired.objects.iter().filter(|(key, _)| is_declared_only_for_lxd(key.kind.as_str()));
    all.map(|(key, it)| {
        format!("The {} certificate {:.12} ({}) is trusted.", it.spec.text("type"), key.name, it.spec.text("name"))
    })
    .collect()
}
