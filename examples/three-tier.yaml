# A shop in three tiers on three members. It needs an image with the alias `debian`.
# To change it one member after the other: seedbed apply examples/three-tier.yaml --canary
# yaml-language-server: $schema=../schemas/seedbed.schema.json
config:
  storage.keep_deleted: 7d   # what a restore overwrites is kept too, like pruned and rebuilt data

storage_pools:
- name: data
  driver: dir

storage_volumes:
- name: orders
  pool: data
  protect: true
  members:
    node3: {}

networks:
- name: shop               # one segment on all members; its router hands out the addresses
  type: bridge
  config:
    ipv4.address: none
    ipv6.address: none
  members:
    "*": {bridge.external_interfaces: eth1}

profiles:
- name: shop
  config:
    limits.memory: 512MiB
  devices:
    root: {type: disk, path: /, pool: data}
    eth0: {type: nic, name: eth0, network: shop}
- name: web
  config:
    environment.UPSTREAM: app

instances:
- {name: web1, image: debian, profiles: [shop, web], state: running, delete: allow, members: {node1: {}}}
- {name: web2, image: debian, profiles: [shop, web], state: running, delete: allow, members: {node2: {}}}
- name: app                # the scheduler chooses its member
  image: debian
  profiles: [shop]
  state: running
  config:
    environment.DATABASE: db
- name: db                 # it goes where its volume is
  image: debian
  profiles: [shop]
  state: running
  config:
    limits.memory: 2GiB
  devices:
    orders: {type: disk, pool: data, source: orders, path: /var/lib/postgresql}
