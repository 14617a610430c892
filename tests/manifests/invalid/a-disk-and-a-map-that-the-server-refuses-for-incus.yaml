storage_pools:
- name: data
  driver: dir
profiles:
- name: db
  config:
    raw.idmap: |
      uid 50-60 500-510

      both  1000 1000
  devices:
    root: {type: disk, pool: data, path: /}
    orders: {type: disk, pool: data, path: /srv}
