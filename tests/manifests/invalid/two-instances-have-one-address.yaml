networks:
- {name: br0, type: bridge, config: {ipv4.address: 10.0.0.1/24}}
instances:
- name: web
  devices:
    eth0: {type: nic, network: br0, ipv4.address: 10.0.0.5}
- name: db
  devices:
    eth0: {type: nic, network: br0, ipv4.address: 10.0.0.5}
