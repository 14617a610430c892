//! The language of templates: what images use, and what strangers might.

use proptest::prelude::{prop, proptest};
use serde_json::json;

use super::budget::Budget;
use super::render::render;

fn rendered(template: &str) -> Result<String, String> {
    let values = json!({
        "instance": {"name": "web1", "type": "container"},
        "config": {"user.a": "<a & b>\n\n", "user.b": "{{ instance.name }}", "user.c": "x".repeat(1000)},
        "devices": {"eth0": {"type": "nic"}, "root": {"type": "disk"}},
        "properties": {"default": "#cloud-config\n{}"},
    });
    render(template, &values, &Budget::default())
}

#[test]
fn all_that_the_templates_of_public_images_use_is_rendered() {
    for (template, text) in [
        ("127.0.1.1 {{ instance.name }}{{ no.such }}{# ü #} {}\n", "127.0.1.1 web1 {}\n"),
        (r#"{{ config_get("user.a", "") }}|{{ config_get("user.b", "") }}"#, "<a & b>|{{ instance.name }}"),
        (r#"{{ config_get("x", config_get("y", properties.default)) }}"#, "#cloud-config\n{}"),
        (
            " {%- if config_get('x', properties.default) == properties.default -%}\na\n{%- else -%}\nb{% endif %}\n",
            "a\n",
        ),
        (
            r#"{% if instance.type != "container" %}a{% elif not nothing %}{% if "" %}b{% else %}c{% endif %}{% endif %}"#,
            "c",
        ),
        ("a\n{{- nothing|default:instance.name|upper -}}\nb", "aWEB1b"),
        ("{% for name, it in devices sorted %}{{ name }}={{ it.type }} {% endfor %}{{ name }}", "eth0=nic root=disk "),
        (r#"{{ "user.a" in config and (false || "eb" in instance.name) }} {{ true && false }}"#, "True False"),
        (r#"{{ false and true or true }} {{ "a" or nothing }} {{ !nothing }} {{ 1 < 2 }}"#, "False True True True"),
        (
            "{% for name in devices %}{{ forloop.Counter }}{{ name }}{% if !forloop.Last %},{% endif %}{% endfor %}",
            "1eth0,2root",
        ),
        (
            r#"{{ "1" > 10 }} {{ "9" < "10" and 4 <= config_get("x", "0") }} {{ (instance.name < 1) }} {{ 2 >= ("2") }}"#,
            "False False True True",
        ),
        ("{% for a, b in nothing %}a{% empty %}none{% endfor %}", "none"),
        ("{% set a = instance.name %}{% with b = a|upper %}{{ a }} {{ b }}{% endwith %}{{ b }}", "web1 WEB1"),
    ] {
        assert_eq!(rendered(template).as_deref(), Ok(text), "{template}");
    }
}

#[test]
fn cve_2026_33897_a_template_reads_no_file() {
    for tag in ["include", "ssi", "extends", "import"] {
        let refused = rendered(&format!("\n{{% {tag} \"/etc/shadow\" %}}"));
        assert_eq!(refused, Err(format!("line 2: the tag `{tag}` is not supported here")));
    }
}

#[test]
fn a_template_takes_neither_the_memory_nor_the_stack_nor_the_processor() {
    let loops = |body: &str| format!("{}{body}{}", "{% for a, b in config %}".repeat(16), "{% endfor %}".repeat(16));
    for (template, why) in [
        (loops(""), "take too long"),
        (loops("{{ b }}"), "too large"),
        ("{% if a %}".repeat(50_000), "nested too deeply"),
        (format!("{{{{ {} }}}}", "(".repeat(50_000)), "nested too deeply"),
        ("{{ a|center:999999999 }}".to_owned(), "`center` is not supported"),
        (format!("{{% if a %}}{}", "{% elif a %}".repeat(50_000)), "nested too deeply"),
        (format!("{{{{ a{} }}}}", ".a".repeat(50_000)), "nested too deeply"),
        (format!("{{{{ a{} }}}}", "|safe".repeat(50_000)), "too long"),
        (loops("{% set c = b|upper %}"), "too large"),
        // What the engine has, and fuel does not bound.
        ("{% set a = a ~ a %}".to_owned(), "not supported"),
        ("{{ 'a' * 99999999 }}".to_owned(), "not supported"),
        ("{% set a = (a, a) %}".to_owned(), "not supported"),
        ("{% set a = [a, a] %}".to_owned(), "not supported"),
        ("{% set a %}{{ a }}{{ a }}{% endset %}".to_owned(), "NAME = VALUE"),
        ("{{ range(99999) }}".to_owned(), "`range` is not supported"),
        ("\n{{\na }}{% endif %}".to_owned(), "line 3: "),
        ("{% if a %}".to_owned(), "`endif` is missing"),
        ("{{ config_get('a') }}".to_owned(), "write `config_get(KEY, DEFAULT)`"),
    ] {
        let refused = rendered(&template).expect_err("refused");
        assert!(refused.contains(why), "{refused}");
    }
}

#[test]
fn the_deepest_template_that_is_allowed_fits_the_stack() {
    let (open, close) = ("{% if true %}".repeat(48), "{% endif %}".repeat(48));
    let deepest = format!("{open}{{{{ {}1{}{} }}}}{close}", "(".repeat(16), "|safe".repeat(40), ")".repeat(16));
    assert_eq!(rendered(&deepest).as_deref(), Ok("1"));
}

const PIECES: &[&str] = &["{{", "}}", "{%", "%}", "{#", "-", " ", "ü", "\"", "\\", "(", "|", "if ", "endif", "a."];

proptest! {
    #[test]
    fn no_template_panics(pieces in prop::collection::vec(prop::sample::select(PIECES), 0..24)) {
        let _either = rendered(&pieces.concat());
    }
}
