//! The filters of a container's bridged interfaces: one table of nftables, with the digest of its rules in a comment.

use crate::ToolCommand;
use crate::containers::LinuxContainers;
use crate::containers::record::Folder;
use crate::network::{digest, nic_rules};
use seedbed_host::{HostError, NicFilter};

impl LinuxContainers {
    /// Whether the machine has exactly these filters. A firewall that is reloaded removes all tables.
    pub(super) async fn has_filters(&self, folder: &Folder, filters: &[NicFilter]) -> bool {
        if filters.is_empty() {
            return !folder.is_filtered();
        }
        let Ok(content) = self.filter_rules(filters).await else { return false };
        let command = ToolCommand::new("nft", ["--terse", "list", "table", "bridge", &table(folder)]);
        self.runner.run(command).await.is_ok_and(|listed| listed.stdout.contains(&digest(&[&content])))
    }

    /// Replaces the filters in one transaction. They match interfaces by name, and so are loaded before these exist.
    pub(in crate::containers) async fn set_filters(
        &self,
        folder: &Folder,
        filters: &[NicFilter],
    ) -> Result<(), HostError> {
        if self.has_filters(folder, filters).await {
            return Ok(());
        }
        let (table, doing) = (table(folder), format!("filter the interfaces of the container `{}`", folder.name));
        let mut text = nic_rules::removal(&table);
        if !filters.is_empty() {
            folder.set_filtered(true)?;
            let content = self.filter_rules(filters).await?;
            text = nic_rules::replacement(&table, &content, &digest(&[&content]));
        }
        self.runner.run(ToolCommand::new("nft", ["-f", "-"]).reading(text)).await?.checked(&doing)?;
        folder.set_filtered(!filters.is_empty())
    }

    async fn filter_rules(&self, filters: &[NicFilter]) -> Result<String, HostError> {
        let mut all = Vec::new();
        for filter in filters {
            let addresses = self.kernel.link(&filter.nic.bridge).await?.into_iter().flat_map(|bridge| bridge.addresses);
            all.push((filter, addresses.map(|address| address.cidr.address).collect()));
        }
        Ok(nic_rules::content(&all))
    }
}

fn table(folder: &Folder) -> String {
    format!("seedbed-filter.{}.{}", folder.name, &digest(&[&folder.home.to_string_lossy()])[..12])
}
