//! Validates the addresses of git repositories.

/// The reason why git must not get this address; `None` when it is valid.
pub fn fault(address: &str) -> Option<&'static str> {
    const FORMS: &str = "write https://…, ssh://…, user@host:path or file:///…";
    // Other characters are not valid in an address, and git and ssh might interpret them.
    if !address.chars().all(|c| c.is_ascii_graphic()) {
        return Some("it has spaces, control characters or letters beyond ASCII: write them as %20 and the like");
    }
    let Some((scheme, rest)) = address.split_once("://") else {
        // The scp-like form `git@host:path`. Without a colon, git would take the text for a local path.
        let Some((user, path)) = address.split_once(':') else { return Some(FORMS) };
        let is_host = |host: &str| !host.is_empty() && !host.starts_with('-') && !host.contains('/');
        let is_ssh = user.split_once('@').is_some_and(|(name, host)| !name.is_empty() && is_host(host));
        return (!is_ssh || path.is_empty() || address.starts_with('-')).then_some(FORMS);
    };
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let has_password = authority.split_once('@').is_some_and(|(user, _)| user.contains(':'));
    match scheme {
        "https" | "ssh" | "file" if has_password => {
            Some("a password in it would be stored and shown; give it by reference with --token")
        }
        "https" if authority.contains('@') => {
            Some("a token in it would be stored and shown; give it by reference with --token")
        }
        "https" | "ssh" | "file" if authority.starts_with('-') => Some("its host name is invalid"),
        "https" | "ssh" if authority.is_empty() => Some("it names no host"),
        "file" if !authority.is_empty() => Some("a file has no host: write file:///path"),
        "file" if path.split('/').any(|step| step == "..") => Some("write the path without `..`"),
        "https" | "ssh" | "file" => None,
        _ => Some("only https, ssh and file are supported"),
    }
}
