storage_pools:
- {name: local, driver: dir}
networks:
- name: br0
  type: bridge
  config: {ipv4.address: 10.77.0.1/24, ipv4.nat: true, ipv6.address: none}
profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: local}
    eth0: {type: nic, name: eth0, network: br0}
