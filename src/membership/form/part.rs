//! The part of a `cluster` section that concerns the member that reads it.

use seedbed_api::{ApiError, ClusterSection, DeclaredMember, JoinToken, MemberConfigKey};
use seedbed_kinds::token::{admits, is_pattern};
use seedbed_model::{Config, Desired, Key, MemberName, Secret, is_wildcard, split_address, suggest};
use seedbed_model::{is_same_address, with_port};
use seedbed_service::{CLUSTER_ADDRESS, HTTPS_ADDRESS, ServerCore, configuration, listen_keys};

/// One member's part of a section.
#[derive(Clone, Debug)]
pub struct MemberFormation {
    /// Its name.
    pub name: MemberName,
    /// Its address.
    pub address: String,
    /// Its other settings in the file.
    pub declared: DeclaredMember,
    /// Whether it forms or joins a cluster.
    pub formation: FormationRequest,
    /// Member-specific keys of this member, as LXD's preseed writes them. Empty values are left to the system.
    pub member_config: Vec<MemberConfigKey>,
    /// Whether the file describes all members. Its objects are then applied, and not only compared.
    pub is_whole_cluster: bool,
    /// The addresses that it listens on already.
    pub listen: Config,
}

/// How a member gets into a cluster.
#[derive(Clone, Debug)]
pub enum FormationRequest {
    /// Form a cluster.
    Bootstrap,
    /// Form the cluster of a list, or join it when it exists already.
    Found(List),
    /// Join one.
    Join(Endpoints),
}

/// The list of members, as its first member reads it.
#[derive(Clone, Debug)]
pub struct List {
    /// The names and addresses of the other members.
    pub others: Vec<(MemberName, String)>,
    /// The identity of their cluster, if they are in one already.
    pub known: ClusterIdentity,
    /// The password with which they join, or with which this member joins them.
    pub password: Secret,
}

/// The endpoints of a cluster, and the credential to join it.
#[derive(Clone, Debug)]
pub struct Endpoints {
    /// Members to try, in this order.
    pub addresses: Vec<String>,
    /// The identity of their cluster.
    pub known: ClusterIdentity,
    /// The proof that this member may join.
    pub credential: Credential,
    /// The first member of the list, which forms the cluster.
    pub founder: Option<MemberName>,
}

/// How the cluster is recognised.
#[derive(Clone, Debug)]
pub enum ClusterIdentity {
    /// By its certificate, or by that of the member that is contacted, as PEM.
    Certificate(String),
    /// By the fingerprint of its certificate.
    Fingerprint(String),
    /// By its knowledge of the password.
    ByPassword,
}

/// The proof that a member may join.
#[derive(Clone, Debug)]
pub enum Credential {
    /// It knows the trust password.
    Password(Secret),
    /// It has a token.
    Token(Secret),
}

impl MemberFormation {
    /// Writes the member's own addresses and keys into the desired state.
    pub fn write_into(&self, desired: &mut Desired) {
        let server = desired.objects.entry(Key::server()).or_default();
        let mut own = self.listen.overlaid(&server.of(&self.name));
        own.extend(self.declared.here.0.clone());
        own.entry(HTTPS_ADDRESS.to_owned()).or_insert_with(|| self.address.clone());
        own.insert(CLUSTER_ADDRESS.to_owned(), self.address.clone());
        server.members.remove(&self.name);
        server.here = own;
        for entry in &self.member_config {
            let declared = desired.objects.entry(Key::new(&entry.entity, &entry.name)).or_default();
            declared.here.insert(entry.key.clone(), entry.value.clone());
        }
    }
}

/// This member's part.
///
/// # Errors
/// What is missing or ambiguous, and how to correct it.
pub fn read(server: &ServerCore, section: &ClusterSection, desired: &Desired) -> Result<MemberFormation, ApiError> {
    if !section.enabled && section.cluster_token.is_empty() {
        return Err(ApiError::bad_request(
            "the cluster section names a cluster to join, but `enabled: true` is missing: nothing was done",
        ));
    }
    let token = match section.cluster_token.reveal() {
        // LXD's preseed takes a token for the password, too.
        "" => JoinToken::decode(section.cluster_password.reveal()),
        text => Some(
            JoinToken::decode(text)
                .ok_or_else(|| ApiError::bad_request("Invalid cluster join token: copy it whole"))?,
        ),
    };
    if let Some(token) = &token
        && !section.server_name.is_empty()
        && !admits(&token.server_name, &section.server_name)
    {
        let (made_for, name) = (&token.server_name, &section.server_name);
        return Err(ApiError::bad_request(format!(
            "the join token was made for {made_for}, and the file calls this member {name}: nothing was done. Make \
             one with `{}`, or leave cluster.server_name out",
            suggest!("cluster add {}", name)
        )));
    }
    let named = token.as_ref().filter(|token| !is_pattern(&token.server_name));
    let given = named.map_or(section.server_name.as_str(), |token| token.server_name.as_str());
    let listen = listen_keys(&configuration(&server.replica, &server.replica.node().name)?);
    let configured = configured_address(section, desired, given, &listen);
    let (name, declared) = find(section, given, configured.as_deref())?;
    let address =
        address(section, &declared, configured.or_else(|| listen.value(HTTPS_ADDRESS).map(with_port)).as_deref())?;
    let formation = formation(section, token, &name, &address)?;
    let member_config = section.member_config.iter().filter(|entry| !entry.value.is_empty()).cloned().collect();
    Ok(MemberFormation {
        name,
        address,
        declared,
        formation,
        member_config,
        is_whole_cluster: !section.members.is_empty(),
        listen,
    })
}

/// The address of this member in the file. A separate address for members that is set already goes before the clients' one.
fn configured_address(section: &ClusterSection, desired: &Desired, name: &str, listen: &Config) -> Option<String> {
    if !section.server_address.is_empty() {
        return Some(with_port(&section.server_address));
    }
    let own = desired.objects.get(&Key::server()).map(|server| server.of(&MemberName::from(name))).unwrap_or_default();
    let is_separate = |address: &&str| listen.value(HTTPS_ADDRESS).is_none_or(|it| !is_same_address(it, address));
    own.value(CLUSTER_ADDRESS)
        .or(listen.value(CLUSTER_ADDRESS).filter(is_separate))
        .or(own.value(HTTPS_ADDRESS))
        .map(with_port)
}

/// The member of the list that is this machine: found by its name, by its configured address, or by an address of the
/// machine.
fn find(
    section: &ClusterSection,
    name: &str,
    configured: Option<&str>,
) -> Result<(MemberName, DeclaredMember), ApiError> {
    if !name.is_empty() {
        let name = MemberName::from(name);
        let declared = section.members.iter().find(|declared| declared.name == name);
        if declared.is_none() && !section.members.is_empty() {
            return Err(ApiError::bad_request(format!("{name} is not among the members that the file lists")));
        }
        return Ok((name, declared.cloned().unwrap_or_default()));
    }
    let is_mine = |declared: &DeclaredMember| match configured {
        Some(address) => is_same_address(&declared.address, address),
        None => is_local(&declared.address),
    };
    let mine: Vec<&DeclaredMember> = section.members.iter().filter(|declared| is_mine(declared)).collect();
    match mine.as_slice() {
        [declared] => Ok((declared.name.clone(), (*declared).clone())),
        [] if section.members.is_empty() => {
            Err(ApiError::bad_request("ServerName is required when enabling clustering: add cluster.server_name"))
        }
        [] => Err(ApiError::bad_request(
            "no address in cluster.members belongs to this machine: add cluster.server_name, or correct the addresses",
        )),
        several => {
            let names: Vec<&str> = several.iter().map(|declared| declared.name.as_str()).collect();
            Err(ApiError::bad_request(format!(
                "the addresses of {} all belong to this machine: choose one with cluster.server_name",
                names.join(", ")
            )))
        }
    }
}

/// Whether an interface of this machine has the address: only then may a socket be bound to it.
fn is_local(address: &str) -> bool {
    use std::net::ToSocketAddrs as _;
    let full = with_port(address);
    let addresses = full.to_socket_addrs().map(Iterator::collect::<Vec<_>>).unwrap_or_default();
    addresses.iter().any(|address| std::net::UdpSocket::bind((address.ip(), 0)).is_ok())
}

fn address(section: &ClusterSection, declared: &DeclaredMember, configured: Option<&str>) -> Result<String, ApiError> {
    let listed = Some(&declared.address).filter(|address| !address.is_empty()).map(|address| with_port(address));
    let address = match (section.server_address.is_empty(), listed) {
        (true, Some(listed)) => Some(listed),
        _ => configured.map(str::to_owned),
    };
    let Some(address) = address else {
        return Err(ApiError::bad_request(
            "No server address provided for this member: add core.https_address, or cluster.server_address",
        ));
    };
    if split_address(&address).is_none_or(|(host, _)| is_wildcard(host)) {
        return Err(ApiError::bad_request(format!(
            "Cannot use wildcard core.https_address {address:?} for cluster.https_address. Please specify a new \
             cluster.https_address or core.https_address"
        )));
    }
    Ok(address)
}

fn formation(
    section: &ClusterSection,
    token: Option<JoinToken>,
    name: &MemberName,
    own: &str,
) -> Result<FormationRequest, ApiError> {
    if let Some(token) = token {
        return Ok(FormationRequest::Join(Endpoints {
            addresses: token.addresses.iter().map(|address| with_port(address)).collect(),
            known: ClusterIdentity::Fingerprint(token.fingerprint),
            credential: Credential::Token(token.secret),
            founder: None,
        }));
    }
    let others = section.members.iter().filter(|declared| declared.name != *name);
    let others = others.map(|declared| (declared.name.clone(), with_port(&declared.address)));
    let is_named = |address: &str| address.is_empty() || is_same_address(address, own);
    // The first member of a list forms the cluster, and any member of the cluster can accept the others.
    let is_first = section.members.first().is_none_or(|first| first.name == *name);
    if is_named(&section.cluster_address) && (is_first || !section.cluster_address.is_empty()) {
        let others: Vec<(MemberName, String)> = others.collect();
        if others.is_empty() {
            return Ok(FormationRequest::Bootstrap);
        }
        return Ok(FormationRequest::Found(List {
            others,
            known: known(section)?,
            password: section.cluster_password.clone(),
        }));
    }
    let addresses = match section.cluster_address.as_str() {
        "" => others.map(|(_, address)| address).collect(),
        named => vec![with_port(named)],
    };
    if section.cluster_password.is_empty() {
        return Err(ApiError::bad_request(
            "joining a cluster needs cluster_password, or cluster_token from `seedbed cluster add`",
        ));
    }
    let credential = Credential::Password(section.cluster_password.clone());
    let founder = section.members.first().map(|first| first.name.clone()).filter(|_| !is_first);
    Ok(FormationRequest::Join(Endpoints { addresses, known: known(section)?, credential, founder }))
}

fn known(section: &ClusterSection) -> Result<ClusterIdentity, ApiError> {
    match section.cluster_certificate.as_str() {
        "" if section.members.is_empty() => {
            Err(ApiError::bad_request("No target cluster member certificate provided: add cluster_certificate"))
        }
        "" => Ok(ClusterIdentity::ByPassword),
        text => Ok(ClusterIdentity::Certificate(text.to_owned())),
    }
}
