//! Forwards and load balancers are named by the address that they listen on. A name has no `:`, so it has `-` for each.

use std::net::IpAddr;

use super::registry::{Parent, Problem};
use seedbed_model::{Code, Key};

/// The name for an address.
pub fn name_of(address: &str) -> String {
    address.replace(':', "-")
}

/// The address that a name stands for.
pub fn address_of(name: &str) -> String {
    name.replace('-', ":")
}

/// The error for a name that is no address in the form in which a server stores it.
pub(crate) fn problem(parent: &Parent, key: &Key) -> Option<Problem> {
    let (_, name) = parent.split(key)?;
    let text = match address_of(name).parse::<IpAddr>().map(|address| name_of(&address.to_string())) {
        Ok(shortest) if shortest == name => return None,
        Ok(shortest) => format!("write the listen address `{name}` as `{shortest}`"),
        Err(_) => format!("`{name}` is not a listen address, such as `192.0.2.1` or `2001-db8--1`"),
    };
    Some(Problem::in_value(Code::InvalidName, &["name"], text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_an_address_in_its_shortest_form() {
        let parent = Parent { field: "network", separator: "/forwards/" };
        let found =
            |name: &str| problem(&parent, &Key::new("forward", &format!("br0/forwards/{name}"))).map(|it| it.message);
        assert_eq!((found("192.0.2.1"), found("fd42--1")), (None, None));
        assert_eq!(found("FD42-0--1").expect("an error"), "write the listen address `FD42-0--1` as `fd42--1`");
        assert!(found("web").expect("an error").starts_with("`web` is not a listen address"));
    }
}
