//! Commands reach a server through `Target`. Only the session, `export` and `migrate` know which product it is.

use proc_macro2::TokenTree;

use super::{Source, every_token, is_punct, planted};

/// Where the product may be asked for: the code that speaks to it, that which detects it, and the commands that translate it.
const KNOWING: [&str; 4] =
    ["src/target-lxd/", "src/commands/session.rs", "src/commands/command/export", "src/commands/migrate/"];

pub(super) fn commands_do_not_ask_for_the_product(source: &Source) -> Vec<String> {
    let mut faults = Vec::new();
    if KNOWING.iter().any(|start| source.path.starts_with(start)) {
        return faults;
    }
    every_token(&source.tokens, &mut |tokens, at| {
        let TokenTree::Ident(name) = &tokens[at] else { return };
        let is_method =
            at > 0 && is_punct(&tokens[at - 1], '.') && matches!(tokens.get(at + 1), Some(TokenTree::Group(_)));
        if name == "LxdTarget" || name == "lxd" && is_method {
            faults
                .push(source.fault(name.span(), "this asks for the product: use a method or a capability of `Target`"));
        }
    });
    faults
}

#[test]
fn a_command_that_asks_for_the_product_is_caught() {
    for (text, count) in [
        ("fn f() { if session.lxd().is_some() {} }", 1),
        ("use seedbed_target_lxd::LxdTarget;", 1),
        ("fn f() { lxd::query(session.can(Capability::SavesPlans)); }", 0),
    ] {
        assert_eq!(planted(commands_do_not_ask_for_the_product, "src/commands/command/hold.rs", text), count, "{text}");
        assert_eq!(planted(commands_do_not_ask_for_the_product, "src/commands/migrate/mod.rs", text), 0, "{text}");
    }
}
