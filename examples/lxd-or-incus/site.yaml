# For an existing LXD or Incus: seedbed apply examples/lxd-or-incus --remote NAME
storage_pools:
- {name: data, driver: dir}

network_acls:
- name: web
  ingress:
  - {action: allow, protocol: tcp, destination_port: "80,443"}
  egress:
  - {action: allow}

network_zones:
- name: example.test
  config: {dns.nameservers: ns.example.test}

network_zone_records:
- zone: example.test
  name: www
  entries:
  - {type: A, value: 192.0.2.1, ttl: 60}

networks:
- name: front
  config:
    ipv4.address: 10.80.0.1/24
    ipv6.address: none
    dns.zone.forward: example.test
    security.acls: web

network_forwards:
- network: front
  name: 192.0.2.1                # the address that it listens on
  ports:
  - {protocol: tcp, listen_port: 443, target_address: 10.80.0.10}

profiles:
- name: web
  devices:
    root: {type: disk, path: /, pool: data}
    eth0: {type: nic, network: front}
