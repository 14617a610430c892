profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: data}
    eth0: {type: nic, name: eth0, network: br0}
- name: web
  config: {limits.cpu: 1, limits.memory: 512MiB}
