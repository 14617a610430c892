# What every site has. A site changes single keys in sites/NAME.
storage_pools:
- {name: data, driver: dir, protect: true}
networks:
- name: br0
  type: bridge
  config: {ipv4.address: 10.80.0.1/24, ipv4.nat: true, ipv6.address: none}
