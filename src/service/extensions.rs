//! The API extensions of this server. Clients use them to detect features, and they determine the accepted
//! configuration keys.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use seedbed_api as api;
use seedbed_kinds::tables::extension;

/// Extensions with features besides configuration keys that this server does not have.
const UNSERVED: [&str; 7] = [
    "clustering_groups_vm_cpu_definition",
    "instance_placement_groups",
    "migration_stateful",
    "network_dns",
    "network_integrations",
    "replicators",
    "storage_buckets",
];

/// The extensions that this server implements and announces to clients, each with the file and the name of a test that
/// proves it.
const SHOWN: &[(&str, &str, &str)] = &[
    ("api_filtering", "src/daemon/tests/instances.rs", "lists_are_filtered_and_have_as_much_as_is_asked_for"),
    (
        "backup_compression_algorithm",
        "tests/cluster/transfer/backups.rs",
        "an_instance_comes_back_from_its_backup_and_from_its_image",
    ),
    (
        "backup_override_name",
        "tests/cluster/transfer/backups.rs",
        "an_instance_comes_back_from_its_backup_and_from_its_image",
    ),
    (
        "certificate_project",
        "tests/cluster/api/tenants.rs",
        "a_restricted_client_works_in_its_project_and_reaches_nothing_else",
    ),
    ("certificate_self_renewal", "tests/cluster/api/renewal.rs", "a_client_renews_its_own_certificate"),
    (
        "certificate_token",
        "tests/cluster/api/tenants.rs",
        "a_token_admits_one_client_as_it_was_invited_and_a_password_any",
    ),
    (
        "certificate_update",
        "src/daemon/tests/lxd_objects.rs",
        "a_certificate_is_called_as_it_says_until_somebody_renames_it",
    ),
    (
        "cloud_init",
        "tests/cluster/images/templates.rs",
        "templates_are_rendered_when_they_are_due_and_changed_through_any_member",
    ),
    // Without this name LXD's client copies nothing in a cluster.
    (
        "cluster_internal_copy",
        "src/daemon/tests/instances.rs",
        "an_instance_and_its_snapshots_are_copied_on_their_member",
    ),
    ("cluster_join_token_expiry", "src/daemon/tests/lxd_api.rs", "tokens_have_a_limit_and_expired_ones_go"),
    ("clustering", "src/daemon/tests/forming.rs", "three_daemons_form_a_cluster_and_a_second_run_writes_nothing"),
    ("clustering_architecture", "src/daemon/tests/extensions.rs", "members_have_what_people_choose_and_what_they_are"),
    ("clustering_config", "src/daemon/tests/extensions.rs", "members_have_what_people_choose_and_what_they_are"),
    ("clustering_description", "src/daemon/tests/extensions.rs", "members_have_what_people_choose_and_what_they_are"),
    ("clustering_edit_roles", "src/daemon/tests/extensions.rs", "members_have_what_people_choose_and_what_they_are"),
    ("clustering_evacuation", "tests/cluster/maintenance/evacuation.rs", "real_containers_leave_and_come_back"),
    (
        "clustering_failure_domains",
        "src/daemon/tests/extensions.rs",
        "members_have_what_people_choose_and_what_they_are",
    ),
    ("clustering_groups", "src/daemon/tests/instances.rs", "an_instance_for_a_group_is_placed_on_one_of_its_members"),
    ("clustering_image_replication", "tests/cluster/images/pulls.rs", "replicas_are_restored_when_a_member_leaves"),
    ("clustering_join", "src/daemon/tests/forming.rs", "lxds_own_requests_bootstrap_and_join"),
    ("clustering_join_token", "src/daemon/tests/lxd_api.rs", "a_token_is_a_password_and_is_used_up"),
    ("clustering_roles", "src/daemon/tests/lxd_api.rs", "a_vote_is_handed_over_before_a_voter_has_stopped"),
    (
        "clustering_server_address",
        "src/daemon/tests/lxd_api.rs",
        "a_member_listens_for_its_cluster_and_for_metrics_where_it_says",
    ),
    (
        "clustering_update_cert",
        "src/daemon/tests/shared_certificate.rs",
        "the_shared_certificate_is_renewed_or_replaced_without_cutting_anybody_off",
    ),
    ("console", "src/daemon/tests/instances.rs", "a_console_is_used_and_what_it_has_shown_is_kept"),
    (
        "container_backup",
        "tests/cluster/transfer/backups.rs",
        "an_instance_comes_back_from_its_backup_and_from_its_image",
    ),
    (
        "container_backup_override_pool",
        "tests/cluster/transfer/backups.rs",
        "an_instance_comes_back_from_its_backup_and_from_its_image",
    ),
    ("container_copy_project", "tests/cluster/transfer/places.rs", "instances_and_volumes_change_projects"),
    (
        "container_cpu_time",
        "src/daemon/tests/instances.rs",
        "an_instance_is_made_changed_and_deleted_through_any_member",
    ),
    (
        "container_edit_metadata",
        "tests/cluster/images/templates.rs",
        "templates_are_rendered_when_they_are_due_and_changed_through_any_member",
    ),
    (
        "container_exec_recording",
        "src/daemon/tests/instances.rs",
        "programs_without_a_client_are_recorded_with_their_user_and_directory",
    ),
    (
        "container_exec_signal_handling",
        "src/daemon/tests/instances.rs",
        "programs_are_fed_signalled_and_answered_through_another_member",
    ),
    (
        "container_exec_user_group_cwd",
        "src/daemon/tests/instances.rs",
        "programs_without_a_client_are_recorded_with_their_user_and_directory",
    ),
    ("container_full", "src/daemon/tests/instances.rs", "lists_are_filtered_and_have_as_much_as_is_asked_for"),
    (
        "container_host_shutdown_timeout",
        "tests/cluster/containers/halt.rs",
        "containers_stop_in_order_without_a_quorum_and_start_again",
    ),
    ("container_incremental_copy", "tests/cluster/transfer/places.rs", "a_copy_is_refreshed"),
    (
        "container_only_migration",
        "src/daemon/tests/instances.rs",
        "an_instance_and_its_snapshots_are_copied_on_their_member",
    ),
    (
        "container_protection_delete",
        "src/daemon/tests/instances.rs",
        "what_is_protected_is_not_deleted_and_what_is_ephemeral_goes_when_it_stops",
    ),
    (
        "container_stop_priority",
        "tests/cluster/containers/halt.rs",
        "containers_stop_in_order_without_a_quorum_and_start_again",
    ),
    (
        "custom_volume_backup",
        "tests/cluster/transfer/backups.rs",
        "a_volume_is_exported_imported_copied_and_moved_between_members",
    ),
    ("database_leader", "src/daemon/tests/extensions.rs", "members_have_what_people_choose_and_what_they_are"),
    ("devlxd_events", "tests/cluster/containers/guest_api.rs", "changes_arrive_on_a_websocket_and_as_a_stream"),
    (
        "directory_manipulation",
        "src/daemon/tests/instances.rs",
        "files_directories_and_links_are_written_read_and_deleted",
    ),
    ("entity_description", "src/daemon/tests/lxd_api.rs", "a_put_replaces_a_patch_merges_and_null_unsets"),
    ("etag", "src/daemon/tests/commits.rs", "of_two_puts_with_one_tag_one_is_refused"),
    ("event_lifecycle", "src/daemon/tests/events.rs", "every_committed_change_is_told_as_lxd_does_whoever_made_it"),
    ("event_lifecycle_requestor_address", "src/service/events/lifecycle.rs", "who_asked_is_named_as_lxd_does"),
    ("event_location", "src/daemon/tests/events.rs", "operations_of_every_member_are_heard_once_on_any"),
    ("event_project", "src/daemon/tests/events.rs", "a_listener_hears_of_its_project_and_of_the_types_that_it_wants"),
    ("file_append", "src/daemon/tests/instances.rs", "files_directories_and_links_are_written_read_and_deleted"),
    ("file_delete", "src/daemon/tests/instances.rs", "files_directories_and_links_are_written_read_and_deleted"),
    ("file_get_symlink", "src/daemon/tests/instances.rs", "files_directories_and_links_are_written_read_and_deleted"),
    ("file_symlinks", "src/daemon/tests/instances.rs", "files_directories_and_links_are_written_read_and_deleted"),
    (
        "image_compression_algorithm",
        "tests/cluster/transfer/backups.rs",
        "an_instance_comes_back_from_its_backup_and_from_its_image",
    ),
    (
        "image_create_aliases",
        "src/daemon/tests/images.rs",
        "an_image_goes_to_one_member_and_is_there_for_all_until_it_is_deleted",
    ),
    ("image_force_refresh", "tests/cluster/images/pulls.rs", "both_clients_launch_copy_and_refresh_images_of_servers"),
    (
        "image_profiles",
        "src/workloads/instances/create.rs",
        "profiles_are_those_of_the_request_then_those_of_the_image_then_the_usual_ones",
    ),
    ("image_source_project", "tests/cluster/images/sharing.rs", "servers_pull_images_of_each_other"),
    ("instance_all_projects", "src/daemon/tests/instances.rs", "lists_are_filtered_and_have_as_much_as_is_asked_for"),
    (
        "instance_get_full",
        "src/daemon/tests/instances.rs",
        "an_instance_is_made_changed_and_deleted_through_any_member",
    ),
    (
        "instance_nic_network",
        "src/daemon/tests/instances.rs",
        "an_instance_is_made_changed_and_deleted_through_any_member",
    ),
    ("instance_pool_move", "tests/cluster/transfer/places.rs", "an_instance_changes_pools_and_stays_itself"),
    ("instance_project_move", "tests/cluster/transfer/places.rs", "instances_and_volumes_change_projects"),
    ("instances", "src/daemon/tests/instances.rs", "an_instance_is_made_changed_and_deleted_through_any_member"),
    ("metrics", "src/daemon/tests/lxd_api.rs", "a_member_listens_for_its_cluster_and_for_metrics_where_it_says"),
    ("network", "src/daemon/tests/extensions.rs", "pools_and_networks_of_every_member_are_looked_at_through_any"),
    ("network_acl", "tests/cluster/containers/acls.rs", "lxds_client_edits_and_renames_an_acl"),
    (
        "network_bridge_acl",
        "tests/cluster/containers/acls.rs",
        "rules_filter_both_directions_and_are_in_force_when_the_command_returns",
    ),
    ("network_dhcp_expiry", "src/linux/network/arguments.rs", "every_setting_has_its_argument"),
    ("network_dhcp_gateway", "src/linux/network/arguments.rs", "every_setting_has_its_argument"),
    ("network_dns_search", "src/linux/network/arguments.rs", "every_setting_has_its_argument"),
    ("network_firewall_filtering", "src/kinds/network/tests/desired_bridges.rs", "switches_take_parts_away"),
    ("network_forward", "tests/cluster/containers/forwards.rs", "ports_of_an_address_lead_to_containers_of_one_member"),
    ("network_hwaddr", "src/kinds/network/real_tests/mod.rs", "a_bridge_is_made_adopted_changed_and_removed"),
    ("network_leases", "src/kinds/network/real_tests/servers.rs", "clients_get_addresses_and_leases_are_listed"),
    (
        "network_routes",
        "src/kinds/network/real_tests/servers.rs",
        "both_families_with_routes_and_a_server_that_answers",
    ),
    ("network_state", "src/daemon/tests/extensions.rs", "pools_and_networks_of_every_member_are_looked_at_through_any"),
    ("operation_description", "src/daemon/tests/events.rs", "operations_of_every_member_are_heard_once_on_any"),
    ("patch", "src/daemon/tests/commits.rs", "patches_of_different_keys_all_stay"),
    ("project_usage", "tests/cluster/api/limits.rs", "limits_hold_for_instances_volumes_profiles_and_manifests"),
    ("projects", "src/daemon/tests/lxd_objects.rs", "profiles_projects_and_networks_get_other_names"),
    ("projects_limits", "tests/cluster/api/limits.rs", "limits_hold_for_instances_volumes_profiles_and_manifests"),
    ("projects_limits_disk", "tests/cluster/api/limits.rs", "limits_hold_for_instances_volumes_profiles_and_manifests"),
    (
        "projects_limits_instances",
        "tests/cluster/api/limits.rs",
        "limits_hold_for_instances_volumes_profiles_and_manifests",
    ),
    (
        "projects_restricted_backups_and_snapshots",
        "tests/cluster/api/limits.rs",
        "restrictions_hold_for_what_is_inherited_for_members_and_for_backups",
    ),
    (
        "projects_restricted_cluster_target",
        "tests/cluster/api/limits.rs",
        "restrictions_hold_for_what_is_inherited_for_members_and_for_backups",
    ),
    ("projects_restrictions", "src/daemon/tests/lxd_objects.rs", "a_restricted_project_is_one"),
    (
        "proxy",
        "tests/cluster/containers/proxies.rs",
        "proxies_lead_tcp_udp_and_unix_sockets_into_a_container_and_out_of_it",
    ),
    (
        "proxy_haproxy_protocol",
        "tests/cluster/containers/proxies.rs",
        "proxies_lead_tcp_udp_and_unix_sockets_into_a_container_and_out_of_it",
    ),
    (
        "proxy_nat",
        "tests/cluster/containers/proxies.rs",
        "a_proxy_with_nat_needs_a_static_address_and_shows_who_the_client_is",
    ),
    (
        "proxy_udp",
        "tests/cluster/containers/proxies.rs",
        "proxies_lead_tcp_udp_and_unix_sockets_into_a_container_and_out_of_it",
    ),
    (
        "proxy_unix",
        "tests/cluster/containers/proxies.rs",
        "proxies_lead_tcp_udp_and_unix_sockets_into_a_container_and_out_of_it",
    ),
    (
        "proxy_unix_dac_properties",
        "tests/cluster/containers/proxies.rs",
        "proxies_lead_tcp_udp_and_unix_sockets_into_a_container_and_out_of_it",
    ),
    ("resources", "src/daemon/tests/extensions.rs", "the_hardware_and_the_load_of_every_member_are_shown_through_any"),
    ("resources_cpu_core_die", "src/linux/hardware/tests.rs", "processors_are_told_by_socket_core_and_thread"),
    ("resources_cpu_socket", "src/linux/hardware/tests.rs", "processors_are_told_by_socket_core_and_thread"),
    ("resources_cpu_threads_numa", "src/linux/hardware/tests.rs", "processors_are_told_by_socket_core_and_thread"),
    ("resources_disk_address", "src/linux/hardware/tests.rs", "disks_have_their_partitions_names_and_addresses"),
    ("resources_disk_id", "src/linux/hardware/tests.rs", "disks_have_their_partitions_names_and_addresses"),
    ("resources_disk_sata", "src/linux/hardware/tests.rs", "disks_have_their_partitions_names_and_addresses"),
    ("resources_gpu", "src/linux/hardware/tests.rs", "graphics_cards_have_their_device_files_and_numa_nodes"),
    ("resources_network_usb", "src/linux/hardware/tests.rs", "network_cards_have_their_ports_and_virtual_functions"),
    ("resources_numa", "src/linux/hardware/tests.rs", "graphics_cards_have_their_device_files_and_numa_nodes"),
    ("resources_system", "src/linux/hardware/tests.rs", "the_machine_is_described_by_its_firmware"),
    ("resources_v2", "src/linux/hardware/tests.rs", "memory_is_told_in_all_and_by_node"),
    ("restrict_devlxd", "tests/cluster/containers/guest_api.rs", "the_socket_follows_its_key_and_outlasts_the_daemon"),
    (
        "snapshot_expiry_creation",
        "src/daemon/tests/instances.rs",
        "snapshots_are_made_restored_renamed_and_deleted_through_any_member",
    ),
    ("storage", "src/daemon/tests/objects.rs", "a_pool_is_defined_on_each_member_and_created_once"),
    (
        "storage_api_local_volume_handling",
        "tests/cluster/volumes.rs",
        "real_volumes_have_snapshots_copies_and_other_names_and_pools",
    ),
    (
        "storage_api_project",
        "src/daemon/tests/volumes.rs",
        "volumes_of_all_projects_are_filtered_and_their_member_counts_what_is_in_them",
    ),
    // Without this name LXD's client copies no volume between members. Other servers are refused.
    (
        "storage_api_remote_volume_handling",
        "tests/cluster/transfer/backups.rs",
        "a_volume_is_exported_imported_copied_and_moved_between_members",
    ),
    (
        "storage_api_volume_rename",
        "tests/cluster/volumes.rs",
        "real_volumes_have_snapshots_copies_and_other_names_and_pools",
    ),
    (
        "storage_api_volume_snapshots",
        "tests/cluster/volumes.rs",
        "real_volumes_have_snapshots_copies_and_other_names_and_pools",
    ),
    (
        "storage_btrfs_mount_options",
        "src/kinds/storage_pool/actuator/tests.rs",
        "changed_mount_options_and_a_larger_size_take_effect_in_place",
    ),
    (
        "storage_lvm_thinpool_rename",
        "src/linux/storage/tests.rs",
        "lvm_makes_a_volume_group_with_a_thin_pool_in_a_loop_file",
    ),
    ("storage_lvm_use_thinpool", "src/linux/storage/tests.rs", "lvm_takes_an_empty_volume_group_and_gives_it_back"),
    (
        "storage_volume_api_filtering",
        "src/daemon/tests/volumes.rs",
        "volumes_of_all_projects_are_filtered_and_their_member_counts_what_is_in_them",
    ),
    (
        "storage_volume_state",
        "src/daemon/tests/volumes.rs",
        "volumes_of_all_projects_are_filtered_and_their_member_counts_what_is_in_them",
    ),
    (
        "storage_volumes_all_projects",
        "src/daemon/tests/volumes.rs",
        "volumes_of_all_projects_are_filtered_and_their_member_counts_what_is_in_them",
    ),
    (
        "warnings",
        "tests/cluster/api/commands.rs",
        "a_warning_lasts_as_long_as_its_cause_and_is_acknowledged_for_all_members",
    ),
];

/// The extensions of one version of this program.
pub struct Extensions {
    /// The extensions that are announced to clients.
    pub announced: Vec<&'static str>,
    /// The extensions whose configuration keys this server accepts, also without effect.
    pub keys: Vec<&'static str>,
    /// The number of extensions in both lists together.
    pub count: u64,
    /// A digest of both lists, to compare members.
    pub digest: String,
}

/// The extensions of this version.
pub static EXTENSIONS: LazyLock<Extensions> = LazyLock::new(|| {
    let announced: Vec<&str> = SHOWN.iter().map(|(name, ..)| *name).collect();
    let keys: BTreeSet<&str> = extension::names().filter(|name| !UNSERVED.contains(name)).collect();
    let all: BTreeSet<&str> = keys.iter().chain(&announced).copied().collect();
    let digest = api::extensions_digest(&Vec::from_iter(&all));
    Extensions { announced, keys: keys.into_iter().collect(), count: all.len() as u64, digest }
});

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// LXD 5.0.2 says so of itself.
    const LXD: &str = include_str!("../kinds/tables/testdata/lxd-5.0.2-extensions.txt");

    #[test]
    fn every_announced_extension_is_one_of_lxd_and_has_a_test_that_shows_it() {
        assert!(SHOWN.is_sorted_by_key(|(name, ..)| name), "in the order of their names");
        for (name, file, test) in SHOWN {
            assert!(LXD.lines().any(|known| known == *name), "{name} is no extension of LXD 5.0.2");
            let text = fs::read_to_string(seedbed_test_support::repository_file(file)).expect(file);
            let begins = text.find(&format!("fn {test}()")).unwrap_or_else(|| panic!("{name}: no {test} in {file}"));
            let before = text[..begins].trim_end().trim_end_matches("async").trim_end();
            assert!(before.ends_with(']') && before.rfind("test").is_some(), "{test} in {file} is no test");
        }
    }
}
