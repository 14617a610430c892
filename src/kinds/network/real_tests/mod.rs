//! Tests of networks on the real host, as root, each in a network namespace of its own.

#![cfg(target_os = "linux")]

mod losses;
mod servers;

use std::fs;
use std::future::Future;
use std::os::fd::AsFd;
use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tempfile::TempDir;

use super::NetworkSpec;
use super::actuator::NetworkActuator;
use crate::registry::{ActOutcome, AnyActuator, Intent, Local, Work};
use seedbed_host::{BridgeFacts, BridgeMedium, Host, Lasting, Link, Reach, StepContext};
use seedbed_linux as linux;
use seedbed_model::{Config, Key, Revision, Spec};
use seedbed_test_support::lab::Namespace;

const NAT: &[(&str, &str)] = &[("ipv4.address", "10.213.7.1/24"), ("ipv4.nat", "true"), ("ipv6.address", "none")];
const NONE: &[(&str, &str)] = &[("ipv4.address", "none"), ("ipv6.address", "none")];

fn enter(namespace: &Namespace) {
    let file = fs::File::open(namespace.path()).expect("the namespace has a file");
    move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network)).expect("root may enter it");
}

fn attempt(program: &str, args: &[&str]) -> Output {
    Command::new(program).args(args).output().expect("the program is installed")
}

fn run(program: &str, args: &[&str]) -> String {
    let output = attempt(program, args);
    assert!(output.status.success(), "{program} {args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Whether a process has ended; a zombie counts as ended.
fn has_ended(pid: &str) -> bool {
    let stat = fs::read_to_string(Path::new("/proc").join(pid).join("stat"));
    stat.map_or(true, |stat| stat.contains(") Z "))
}

fn lacks() -> Option<&'static str> {
    let has = |program: &str| Command::new(program).arg("--version").output().is_ok();
    let is_root = rustix::process::geteuid().is_root();
    match () {
        () if !is_root => Some("root is needed"),
        () if !has("ip") || !has("nft") || !has("dnsmasq") => Some("ip, nft and dnsmasq are needed"),
        () => None,
    }
}

/// One member: a state directory, and a daemon that can be restarted.
struct Machine {
    state: TempDir,
    host: Host,
}

impl Machine {
    fn member(&self) -> seedbed_host::MemberServices {
        seedbed_host::MemberServices::alone(self.host.clone())
    }

    fn restart(&mut self) {
        self.host = linux::host(self.state.path());
    }

    async fn converge(&self, work: &Work) -> ActOutcome {
        NetworkActuator.converge(&self.member(), work, &StepContext::detached()).await
    }

    async fn steps(&self, pairs: &[(&str, &str)]) -> Vec<String> {
        match self.converge(&work(pairs, Intent::Present)).await {
            ActOutcome::Converged { steps, .. } => steps,
            other => panic!("it should converge: {other:?}"),
        }
    }

    async fn reason(&self, pairs: &[(&str, &str)]) -> &'static str {
        match self.converge(&work(pairs, Intent::Present)).await {
            ActOutcome::Failed(error) => error.reason,
            other => panic!("it should fail: {other:?}"),
        }
    }

    async fn remove(&self) {
        let outcome = self.converge(&work(NONE, Intent::Absent)).await;
        assert!(matches!(outcome, ActOutcome::Gone), "{outcome:?}");
    }

    async fn facts(&self) -> BridgeFacts {
        let local = typed(NONE);
        let bridge = super::desired::desired(&local).expect("a bridge");
        match self.host.network.observe(&bridge).await.expect("it can be looked at").map(|it| it.medium) {
            Some(BridgeMedium::Ours(facts)) => facts,
            other => panic!("it should be ours: {other:?}"),
        }
    }

    async fn link(&self, name: &str) -> Option<Link> {
        self.host.network.link(name).await.expect("netlink works")
    }

    fn server(&self) -> String {
        let pid = self.state.path().join("networks/br0/dnsmasq.pid");
        fs::read_to_string(pid).expect("a server runs").trim().to_owned()
    }
}

fn typed(pairs: &[(&str, &str)]) -> Local<NetworkSpec> {
    let spec = NetworkSpec { config: pairs.iter().copied().collect(), ..NetworkSpec::default() };
    let key = Key::new("network", "br0");
    Local {
        key,
        uid: Revision(7),
        member: "m1".into(),
        spec,
        config: Config::default(),
        known: false,
        declared: None,
        inputs: Default::default(),
    }
}

fn work(pairs: &[(&str, &str)], intent: Intent) -> Work {
    let Local { key, uid, member, spec, config, known, declared, inputs } = typed(pairs);
    let value = serde_json::to_value(spec).expect("JSON");
    let spec = Spec(value.as_object().expect("an object").clone());
    Work { local: Local { key, uid, member, spec, config, known, declared, inputs }, intent }
}

/// Runs a test in a network namespace of its own, with nothing but a loopback interface.
fn on_a_machine<F: Future<Output = ()>>(test: fn(Machine) -> F) {
    if let Some(lack) = lacks() {
        seedbed_test_support::skip(lack);
        return;
    }
    let namespace = Namespace::create();
    let thread = std::thread::scope(|scope| {
        let body = || {
            enter(&namespace);
            let state = TempDir::new().expect("a directory");
            let host = linux::host(state.path());
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            runtime.block_on(test(Machine { state, host }));
        };
        scope.spawn(body).join()
    });
    drop(namespace);
    if let Err(panic) = thread {
        std::panic::resume_unwind(panic);
    }
}

#[test]
fn a_bridge_is_made_adopted_changed_and_removed() {
    on_a_machine(|mut machine| async move {
        let steps = machine.steps(NAT).await;
        assert_eq!(steps.first().map(String::as_str), Some("create the bridge"));
        assert_eq!(machine.steps(NAT).await, [""; 0], "a second pass has nothing to do");
        let bridge = machine.link("br0").await.expect("it stands");
        assert!(bridge.up && bridge.kind == "bridge" && bridge.mtu == 1500, "{bridge:?}");
        assert!(bridge.alias.as_deref().is_some_and(|alias| alias.starts_with("seedbed:7@")), "{bridge:?}");
        let rules = run("nft", &["list", "table", "inet", "seedbed.br0"]);
        assert!(rules.contains("ip saddr 10.213.7.0/24 ip daddr != 10.213.7.0/24 masquerade"), "{rules}");
        assert_eq!(fs::read_to_string("/proc/sys/net/ipv4/ip_forward").expect("a setting"), "1\n");

        let server = machine.server();
        machine.restart();
        assert_eq!(machine.steps(NAT).await, [""; 0], "a restarted daemon adopts what stands");
        assert_eq!(machine.server(), server);

        let mac = bridge.hwaddr;
        let changed =
            [("ipv4.address", "10.213.8.1/24"), ("ipv4.nat", "true"), ("ipv6.address", "none"), ("bridge.mtu", "1400")];
        machine.steps(&changed).await;
        let bridge = machine.link("br0").await.expect("it stands");
        assert_eq!((bridge.mtu, bridge.hwaddr), (1400, mac), "changed in place");
        assert_eq!(machine.facts().await.addresses, ["10.213.8.1/24".parse().expect("an address")]);
        assert_ne!(machine.server(), server, "the server listens on another address now");
        assert!(run("nft", &["list", "table", "inet", "seedbed.br0"]).contains("10.213.8.0/24"));

        let server = machine.server();
        machine.remove().await;
        assert_eq!(machine.link("br0").await, None);
        assert!(has_ended(&server), "the server is gone");
        assert_eq!(run("nft", &["list", "ruleset"]), "");
        assert!(!machine.state.path().join("networks/br0").exists());
        machine.remove().await;
    });
}

#[test]
fn two_daemons_on_one_machine_leave_each_others_bridges_alone() {
    on_a_machine(|mut machine| async move {
        machine.steps(NONE).await;
        let other = TempDir::new().expect("a directory");
        let host = std::mem::replace(&mut machine.host, linux::host(other.path()));
        assert_eq!(machine.reason(NONE).await, "InterfaceTaken");
        machine.remove().await;
        machine.host = host;
        assert_eq!(machine.steps(NONE).await, [""; 0]);
        let spelled = machine.state.path().join("../").join(machine.state.path().file_name().expect("a name"));
        machine.host = linux::host(&spelled);
        assert_eq!(machine.steps(NONE).await, [""; 0], "the same directory, however it is spelled");
        machine.remove().await;
    });
}

#[test]
fn an_interface_of_somebody_else_is_left_alone() {
    on_a_machine(|machine| async move {
        run("ip", &["link", "add", "br0", "type", "bridge"]);
        assert_eq!(machine.reason(NAT).await, "InterfaceTaken");
        machine.remove().await;
        assert_eq!(machine.link("br0").await.expect("it stands").alias, None);
        run("ip", &["link", "set", "br0", "alias", "seedbed:6@00000000"]);
        assert_eq!(machine.reason(NAT).await, "InterfaceTaken");
        machine.remove().await;
        assert!(machine.link("br0").await.is_some());
        assert_eq!(run("nft", &["list", "ruleset"]), "");
    });
}

#[test]
fn interfaces_of_the_machine_are_attached_and_detached() {
    on_a_machine(|mut machine| async move {
        run("ip", &["link", "add", "eth1", "type", "veth", "peer", "name", "far1"]);
        run("ip", &["link", "add", "eth2", "mtu", "1300", "type", "veth", "peer", "name", "far2"]);
        run("ip", &["link", "add", "guest", "type", "veth", "peer", "name", "far3"]);
        let with = |ports: &'static str| [NONE, &[("bridge.external_interfaces", ports)]].concat();
        machine.steps(&with("eth1,eth2")).await;
        let bridge = machine.link("br0").await.expect("it stands");
        assert_eq!(bridge.mtu, 1500, "a port with smaller packets does not shrink the bridge");
        for port in ["eth1", "eth2"] {
            assert_eq!(machine.link(port).await.expect("a port").controller, Some(bridge.index));
        }
        run("ip", &["link", "set", "guest", "master", "br0"]);
        machine.restart();
        assert_eq!(machine.steps(&with("eth1,eth2")).await, [""; 0]);
        assert_eq!(machine.steps(&with("eth2")).await, ["detach the interface eth1"]);
        assert_eq!(machine.link("eth1").await.expect("it stands").controller, None);
        assert_eq!(machine.link("guest").await.expect("it stands").controller, Some(bridge.index));

        assert_eq!(machine.reason(&with("eth2,eth9")).await, "InterfaceMissing");
        run("ip", &["addr", "add", "192.0.2.9/24", "dev", "eth1"]);
        assert_eq!(machine.reason(&with("eth1")).await, "InterfaceInUse");
        run("ip", &["addr", "flush", "dev", "eth1"]);
        run("ip", &["link", "add", "br9", "type", "bridge"]);
        run("ip", &["link", "set", "eth1", "master", "br9"]);
        assert_eq!(machine.reason(&with("eth1")).await, "InterfaceInUse");
        machine.remove().await;
        assert_eq!(machine.link("eth2").await.expect("it outlives the bridge").controller, None);
    });
}

#[test]
fn all_interfaces_of_the_machine_are_listed() {
    on_a_machine(|machine| async move {
        run("ip", &["link", "set", "lo", "up"]);
        run("ip", &["link", "add", "eth1", "type", "veth", "peer", "name", "far1"]);
        machine.steps(NAT).await;
        let links = machine.host.network.links().await.expect("netlink works");
        let shown: Vec<(&str, &str)> = links.iter().map(|link| (link.name.as_str(), link.kind.as_str())).collect();
        assert_eq!(shown, [("br0", "bridge"), ("eth1", "unknown"), ("far1", "unknown"), ("lo", "loopback")]);
        let local = |link: &&Link| link.addresses.iter().any(|address| address.scope == Reach::Local);
        assert_eq!(links.iter().find(local).map(|link| link.name.as_str()), Some("lo"));
        machine.remove().await;
    });
}

#[test]
fn any_number_of_looks_at_the_same_time_see_what_is_there() {
    on_a_machine(|machine| async move {
        for number in 0..40 {
            run("ip", &["link", "add", &format!("look{number}"), "type", "bridge"]);
            run("ip", &["addr", "add", &format!("10.214.{number}.1/24"), "dev", &format!("look{number}")]);
        }
        let observe = |number: usize| {
            let network = &machine.host.network;
            async move {
                let name = format!("look{}", number % 40);
                // An observation that is cancelled halfway must not disturb the following ones.
                let _given_up = tokio::time::timeout(Duration::from_micros(50), network.links()).await;
                let link = network.link(&name).await.expect("it can be looked at").expect("it is there");
                assert_eq!(link.addresses.len(), 1, "{link:?}");
                assert_eq!(network.links().await.expect("a list").len(), 41);
            }
        };
        futures_util::future::join_all((0..200).map(observe)).await;
    });
}
