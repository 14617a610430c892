networks:
- name: my-network
  type: brige
  members:
    node2: {bridge.external_interfaces: eth1}
- name: a-very-long-network-name
- name: net0
  config:
    ipv4.address: 192.168.100.14
    ipv4.nat: yes please
    ipv6.address: non
    bridge.mtu: 99999
    dns.domain: lx d
- name: net1
  config:
    ipv4.address: 192.168.100.14/24
    ipv4.dhcp.ranges: 192.168.101.2-192.168.101.100
    bridge.external_interfaces: eth1
    parent: eth0
- name: net2
  type: macvlan
  parent: eth0
- name: net3
  project: web
- name: net4
  members: [node1]
- name: net5
  members:
    node1:
    node2: {ipv4.address: auto}
    node 3: {bridge.external_interfaces: e}
storage_pools:
- driver: dir
  name: [x]
- name: data
projects:
- {name: web, config: {features.networks: true}}
