# Images of simplestreams servers: one member pulls each, and the cluster keeps it under the alias `name`.
# yaml-language-server: $schema=../schemas/seedbed.schema.json
images:
- name: debian
  source: images:debian/12
  auto_update: true                       # the alias moves on; instances keep the root that they have
- name: shop/base
  description: From our own server
  source: https://images.example.com/streams#shop/stable

storage_pools:
- {name: data, driver: dir}

profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: data}

instances:
- {name: web1, image: debian}
- {name: build1, image: "ubuntu:24.04"}   # pulled for this instance, and cached
