//! The trust store in memory, because every request needs it: trusted clients and members, and the certificates by
//! which other members are verified.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;
use tokio::time::sleep;

use super::caller::{Caller, PeerCertificate, Validity};
use super::scope::AccessScope;
use crate::replica::{CLUSTER_ID, Replica};
use seedbed_api::PeerInfo;
use seedbed_client::{ClientError, der_of, fingerprint};
use seedbed_kinds::Resource as _;
use seedbed_kinds::certificate::{Certificate, is_for_plans};
use seedbed_kinds::member::id_of;
use seedbed_kinds::source::SourceKind;
use seedbed_model::{Key, MemberId, MemberName, Object, Phase, Revision, Timestamp, is_sha256_hex};
use seedbed_store::{Peer, Store, StoreError, TopicSubscription};

/// The field of the member list's record that holds the cluster's certificate, as PEM.
pub const CLUSTER_CERTIFICATE: &str = "certificate";

/// Certificates expire without an entry in the log, so open connections are checked this often.
const EXPIRY_POLL_INTERVAL: Duration = Duration::from_secs(30);

/// The certificates that the store trusts.
#[derive(Default)]
pub struct Trust {
    known: RwLock<Arc<TrustedCertificates>>,
    /// Held during a refresh. Otherwise a slow one could overwrite a later one, and bring back a removed certificate.
    /// Revisions cannot order them: a join or a restore replaces the store.
    refreshing: Mutex<()>,
    changes: watch::Sender<()>,
}

#[derive(Clone, Default)]
struct TrustedCertificates {
    revision: Revision,
    stored: Certificates,
    /// The members of the cluster that this member is joining, before the store has them.
    offered: Certificates,
}

#[derive(Clone, Default, PartialEq)]
struct Certificates {
    /// The holders of certificates, by fingerprint.
    holders: HashMap<String, Holder>,
    /// The certificates of members as PEM, by address.
    addresses: HashMap<String, String>,
    /// The addresses of members.
    by_id: HashMap<MemberId, String>,
}

#[derive(Clone, PartialEq)]
enum Holder {
    Member(MemberName),
    Joining(MemberName),
    Client {
        /// The validity period of the stored certificate; `None` when only its fingerprint is stored.
        validity: Option<Validity>,
        scope: AccessScope,
        /// Whether it has the type `plan`.
        is_planner: bool,
    },
}

impl Trust {
    /// The caller with this certificate. Memory may lag behind the store, so an unknown certificate is looked up again.
    pub fn caller(&self, certificate: &Arc<PeerCertificate>, store: &Store, now: Timestamp) -> Caller {
        let stranger = || Caller::Stranger { certificate: Some(Arc::clone(certificate)) };
        if !certificate.validity.holds(now) {
            return stranger();
        }
        let known = self.known();
        if let Some(caller) = known.caller(&certificate.fingerprint, now).filter(Caller::is_trusted) {
            return caller;
        }
        self.refresh_if_old(store);
        self.known().caller(&certificate.fingerprint, now).unwrap_or_else(stranger)
    }

    /// The caller of a forwarded request. The forwarding member vouches for its own unix users and for itself. Clients
    /// must be trusted here, too, and a joiner must prove itself to this member as well.
    pub fn forwarded(&self, via: MemberName, by: &str, store: &Store, now: Timestamp) -> Caller {
        if let Some(scope) = self.scope_of(&via, by, store, now) {
            return Caller::Forwarded { by: by.to_owned(), via, scope };
        }
        let certificate = is_sha256_hex(by).then(|| {
            let validity = Validity::of(&[]);
            Arc::new(PeerCertificate { der: Vec::new(), fingerprint: by.to_owned(), validity, via: Some(via) })
        });
        Caller::Stranger { certificate }
    }

    /// The scope of the caller that a member acts for; `None` when it may not act for that one.
    fn scope_of(&self, via: &MemberName, by: &str, store: &Store, now: Timestamp) -> Option<AccessScope> {
        let is_vouched_for = match by.split_once(':') {
            Some(("unix", uid)) => uid.parse::<u32>().is_ok(),
            Some(("member", name)) => via.as_str() == name,
            Some(("source", name)) => matches!(store.get(&SourceKind::key(name)), Ok(Some(_))),
            Some(_) => false,
            None => {
                self.refresh_if_old(store);
                let Caller::Client { scope, .. } = self.known().caller(by, now)? else { return None };
                return Some(scope);
            }
        };
        is_vouched_for.then_some(AccessScope::Everything)
    }

    /// Whether a caller that was trusted still is, with the same scope.
    pub fn is_still_trusted(&self, caller: &Caller, replica: &Replica) -> bool {
        let (store, now) = (replica.store(), replica.now());
        self.refresh_if_old(&store);
        let known = self.known();
        match caller {
            Caller::Local { .. } => true,
            Caller::Client { fingerprint, .. } => known.caller(fingerprint, now).as_ref() == Some(caller),
            Caller::Member(name) => known.is_member(name),
            Caller::Forwarded { by, via, scope } => {
                known.is_member(via) && self.scope_of(via, by, &store, now).as_ref() == Some(scope)
            }
            Caller::Joining(_) | Caller::Stranger { .. } => false,
        }
    }

    /// Whether a caller has connected with a certificate of the type `plan`.
    pub fn is_planner(&self, caller: &Caller) -> bool {
        let Caller::Client { fingerprint, scope } = caller else { return false };
        scope.is_restricted()
            && matches!(self.known().stored.holders.get(fingerprint), Some(Holder::Client { is_planner: true, .. }))
    }

    /// Notifies of changes of the trusted members and clients.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Waits until a caller that was trusted no longer is.
    pub async fn until_untrusted(&self, caller: &Caller, replica: &Replica) {
        let mut changes = self.changes.subscribe();
        loop {
            changes.borrow_and_update();
            if !self.is_still_trusted(caller, replica) {
                return;
            }
            tokio::select! {
                _ = changes.changed() => {}
                () = sleep(EXPIRY_POLL_INTERVAL) => {}
            }
        }
    }

    /// Whether this is the address of a member.
    pub fn is_member_at(&self, address: IpAddr) -> bool {
        let known = self.known();
        let is_it = |place: &String| place.parse::<SocketAddr>().is_ok_and(|it| it.ip() == address.to_canonical());
        known.stored.addresses.keys().chain(known.offered.addresses.keys()).any(is_it)
    }

    fn refresh_if_old(&self, store: &Store) {
        if self.known().revision < changes(store).mark_seen() {
            self.refresh(store);
        }
    }

    /// The certificate that the member at this address must present, as PEM.
    pub fn certificate_at(&self, address: &str) -> Option<String> {
        let known = self.known();
        known.stored.addresses.get(address).or_else(|| known.offered.addresses.get(address)).cloned()
    }

    /// The address in the record of a member, when Raft has another one for it.
    pub fn moved_to(&self, peer: &Peer) -> Option<String> {
        self.known().stored.by_id.get(&peer.id).filter(|it| !it.is_empty() && **it != peer.address).cloned()
    }

    /// Reads the trusted certificates from the store.
    pub fn refresh(&self, store: &Store) {
        let _refreshing = self.refreshing.lock();
        // The revision is read first, so that a change during the read causes another one.
        let revision = changes(store).mark_seen();
        match read(store) {
            Ok(stored) => self.update(|known| (known.revision, known.stored) = (revision, stored)),
            Err(error) => tracing::warn!(%error, "cannot read the trusted certificates; the last ones stay"),
        }
    }

    /// Trusts the members of the cluster that this member is joining, until the store has them: they connect to it.
    ///
    /// # Errors
    /// When a certificate is not readable.
    pub fn offer(&self, members: &[PeerInfo]) -> Result<(), ClientError> {
        let mut offered = Certificates::default();
        for member in members {
            offered.holders.insert(fingerprint(&member.certificate)?, Holder::Member(member.name.clone()));
            offered.addresses.insert(member.address.clone(), member.certificate.clone());
        }
        self.update(|known| known.offered = offered);
        Ok(())
    }

    fn known(&self) -> Arc<TrustedCertificates> {
        Arc::clone(&self.known.read())
    }

    fn update(&self, change: impl FnOnce(&mut TrustedCertificates)) {
        let mut known = self.known.write();
        let before = Arc::clone(&known);
        change(Arc::make_mut(&mut known));
        if known.stored != before.stored {
            self.changes.send_replace(());
        }
    }
}

impl TrustedCertificates {
    fn is_member(&self, name: &MemberName) -> bool {
        let holders = self.stored.holders.values().chain(self.offered.holders.values());
        holders.into_iter().any(|holder| matches!(holder, Holder::Member(member) if member == name))
    }

    fn caller(&self, fingerprint: &str, now: Timestamp) -> Option<Caller> {
        let holder = self.stored.holders.get(fingerprint).or_else(|| self.offered.holders.get(fingerprint))?;
        match holder {
            Holder::Member(name) => Some(Caller::Member(name.clone())),
            Holder::Joining(name) => Some(Caller::Joining(name.clone())),
            Holder::Client { validity, scope, .. } => validity
                .is_none_or(|validity| validity.holds(now))
                .then(|| Caller::Client { fingerprint: fingerprint.to_owned(), scope: scope.clone() }),
        }
    }
}

/// The changes of all objects that decide who is trusted.
pub fn changes(store: &Store) -> TopicSubscription {
    store.changes(&[Certificate::KIND, Key::MEMBER, Key::membership().kind.as_str()])
}

fn read(store: &Store) -> Result<Certificates, StoreError> {
    let mut trusted = Certificates::default();
    for client in store.list(Certificate::KIND)? {
        if let Some(scope) = client.spec.read().ok().and_then(|spec| AccessScope::of(&spec)) {
            let validity = der_of(client.spec.text("certificate")).map(|der| Validity::of(&der));
            let is_planner = is_for_plans(&client.key, &client.spec);
            trusted.holders.insert(client.key.name.clone(), Holder::Client { validity, scope, is_planner });
        }
    }
    for member in store.list(Key::MEMBER)? {
        trusted.add_member(&member);
    }
    // All members have the key of the shared certificate, and removed members may have kept it. So it authenticates
    // servers, never clients. The exception is the founder of a cluster of format 0, which has no other certificate.
    if let Some(membership) = store.get(&Key::membership())?
        && let Ok(shared) = fingerprint(membership.spec.text(CLUSTER_CERTIFICATE))
        && (membership.spec.text(CLUSTER_ID) != shared
            || !matches!(trusted.holders.get(&shared), Some(Holder::Member(_))))
    {
        trusted.holders.remove(&shared);
    }
    Ok(trusted)
}

impl Certificates {
    fn add_member(&mut self, member: &Object) {
        let (name, certificate) = (MemberName(member.key.name.clone()), member.spec.text("certificate"));
        let holder = match member.phase {
            Phase::Pending => Holder::Joining(name),
            Phase::Creating | Phase::Created | Phase::Errored | Phase::Deleting => Holder::Member(name),
        };
        match fingerprint(certificate) {
            Ok(id) => {
                self.holders.insert(id, holder);
                self.by_id.insert(id_of(member), member.spec.text("address").to_owned());
                self.addresses.insert(member.spec.text("address").to_owned(), certificate.to_owned());
            }
            Err(error) => tracing::debug!(member = %member.key.name, %error, "a member without a certificate"),
        }
    }
}
