# A whole cluster on one page: what `make demo` shows.
# yaml-language-server: $schema=../schemas/seedbed.schema.json
cluster:
  enabled: true
  members:
    node1: {address: 10.93.0.1:8443, failure_domain: rack1}
    node2: {address: 10.93.0.2:8443, failure_domain: rack2}
    node3: {address: 10.93.0.3:8443, failure_domain: rack3}

config:
  images.auto_update_interval: 15

storage_pools:
- name: default
  description: Directories below each member's state directory
  driver: dir
- name: data
  driver: dir
  config:
    user.tier: standard

networks:
- name: lxdbr0
  type: bridge
  config:
    ipv4.address: 192.168.100.14/24
    ipv4.nat: true
    ipv4.dhcp: true
    ipv6.address: none
- name: my-network
  type: bridge
  config:
    ipv4.address: 10.77.0.1/24
    ipv6.address: none
  members:                                 # what only one member has: LXD's --target
    node2: {bridge.external_interfaces: eth1}

profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: default}
    eth0: {type: nic, name: eth0, nictype: bridged, parent: lxdbr0}
- name: web
  config:
    limits.cpu: 2
    limits.memory: 2GiB

projects:
- name: staging
  description: Comes with a default profile of its own
  storage: data
  network: lxdbr0
  config:
    features.networks: false
    limits.instances: 20
