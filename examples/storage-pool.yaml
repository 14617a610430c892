# Storage pools. What members differ in stands under `members`: what LXD calls --target and member_config.
storage_pools:
- name: data
  description: One disk in each member
  driver: zfs
  members:
    node1: {source: /dev/vdb1}
    node2: {source: /dev/vdc1}
- name: loop
  driver: btrfs
  members:
    node1: {size: 20GiB}                 # a file of this size below the state directory
    node2: {size: 40GiB}
- name: shared
  driver: lvm
  config:
    lvm.use_thinpool: true
  members:
    node1: {source: /dev/sdb, lvm.vg_name: fast}
    node2: {source: /dev/sdb, lvm.vg_name: fast}
- name: default
  driver: dir                            # a directory below the state directory, unless a source is given
