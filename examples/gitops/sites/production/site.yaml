networks:
- name: br0
  config: {ipv4.address: 10.81.0.1/24}
profiles:
- name: web
  config: {limits.cpu: 4, limits.memory: 4GiB, snapshots.schedule: "@daily", snapshots.expiry: 2w}
