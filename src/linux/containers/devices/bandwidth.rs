//! Limits the rates of an interface with tc(8), at its end on the machine, where the container cannot reach.
//!
//! The kernel queues only what leaves an interface. So what the container sends takes a detour through an ifb device.

use crate::network::{Kernel, digest};
use crate::{Runner, ToolCommand};
use seedbed_host::{Bandwidth, HostError};
use seedbed_model::ReasonCode;

/// A bucket must hold the largest packet.
const BURST_BYTES_MIN: u64 = 32 << 10;

/// Sets the limits of an interface that has none.
pub async fn limit(runner: &dyn Runner, kernel: &Kernel, limits: &Bandwidth, doing: &str) -> Result<(), HostError> {
    let (near, queue) = (limits.nic.host_name.as_str(), queue_name(limits));
    let ingress = async {
        let Some(rate_bps) = limits.ingress_bps else { return Ok(()) };
        tc(runner, "qdisc replace", near, &bucket(rate_bps)).await
    };
    let egress = async {
        let Some(rate_bps) = limits.egress_bps else { return Ok(()) };
        kernel.make_ifb(&queue).await?;
        tc(runner, "qdisc replace", &queue, &bucket(rate_bps)).await?;
        tc(runner, "qdisc add", near, "ingress").await?;
        let detour = format!("parent ffff: protocol all u32 match u32 0 0 action mirred egress redirect dev {queue}");
        tc(runner, "filter add", near, &detour).await
    };
    let refused = |key: &str, modules: &str, error: HostError| {
        let hint = error.hint.unwrap_or_else(|| format!("the kernel needs {modules} for it"));
        HostError::permanent(doing, ReasonCode::Unsupported, format!("`{key}` cannot be kept: {}", error.cause))
            .hinting(hint)
    };
    let error = match (ingress.await, egress.await) {
        (Ok(()), Ok(())) => return Ok(()),
        (Err(error), _) => refused("limits.ingress", "sch_tbf", error),
        (_, Err(error)) => refused("limits.egress", "ifb, sch_tbf, sch_ingress, cls_u32 and act_mirred", error),
    };
    lift(runner, kernel, limits).await.and(Err(error))
}

/// Removes what there is of the limits of an interface.
pub async fn lift(runner: &dyn Runner, kernel: &Kernel, limits: &Bandwidth) -> Result<(), HostError> {
    for side in ["root", "ingress"] {
        let _there_may_be_none = tc(runner, "qdisc del", &limits.nic.host_name, side).await;
    }
    kernel.delete_named(&queue_name(limits)).await
}

/// The name of the ifb device, which stays when the container ends.
pub fn queue_name(Bandwidth { nic, .. }: &Bandwidth) -> String {
    format!("ifb{}", &digest(&[&nic.host_name, &nic.hwaddr.to_string()])[..12])
}

/// A token bucket that holds what passes in 10 ms.
fn bucket(rate_bps: u64) -> String {
    format!("root tbf rate {rate_bps}bit burst {} latency 50ms", (rate_bps / 800).max(BURST_BYTES_MIN))
}

async fn tc(runner: &dyn Runner, verb: &str, interface: &str, rest: &str) -> Result<(), HostError> {
    let command = ToolCommand::new("tc", verb.split(' ').chain(["dev", interface]).chain(rest.split(' ')));
    runner.run(command).await?.checked("limit an interface").map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Recorded;
    use seedbed_host::{Mac, Nic};

    #[tokio::test]
    async fn a_limit_that_the_kernel_cannot_keep_is_refused_by_name() {
        let [name, bridge, host_name] = ["eth0", "br0", "veth0"].map(str::to_owned);
        let nic = Nic { name, bridge, host_name, hwaddr: Mac([2, 0, 0, 0, 0, 1]), mtu: None };
        let limits = Bandwidth { nic, ingress_bps: Some(1_000_000), egress_bps: None };
        let runner = Recorded::default().answer(2, "", "qdisc kind is unknown").answer(2, "", "").answer(2, "", "");
        let error = limit(&runner, &Kernel::default(), &limits, "add it").await.expect_err("refused");
        assert_eq!(
            error.to_string(),
            "cannot add it: `limits.ingress` cannot be kept: qdisc kind is unknown; the kernel needs sch_tbf for it"
        );
    }
}
