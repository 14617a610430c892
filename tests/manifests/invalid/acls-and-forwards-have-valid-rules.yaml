network_acls:
- name: web
  ingress:
  - {action: allow, destination_port: "443"}
networks:
- name: shop
  config: {ipv4.address: 192.168.102.1/24, ipv6.address: none}
network_forwards:
- network: shop
  name: 127.0.0.1
  members: {node1: {}}
