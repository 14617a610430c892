# Network ACLs: rules for the packets to and from the instances on a bridge. A packet that no rule matches is rejected.
network_acls:
- name: web
  description: Web traffic in, and no way to the private networks
  ingress:
  - {action: allow, protocol: tcp, destination_port: "80,443"}
  egress:
  - {action: allow}
  - {action: reject, destination: 10.0.0.0/8}   # reject wins over allow
networks:
- name: dmz
  config:
    ipv4.address: 192.168.101.1/24
    ipv4.nat: true
    ipv6.address: none
    security.acls: web
