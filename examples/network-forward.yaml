# Network forwards: ports of an address of one member lead to instances on a bridge.
networks:
- name: shop
  config:
    ipv4.address: 192.168.102.1/24
    ipv6.address: none
network_forwards:
- network: shop
  name: 192.0.2.10                       # the listen address
  members: {node1: {}}
  ports:
  - {protocol: tcp, listen_port: 443, target_address: 192.168.102.50, target_port: 8443}
