# Custom volumes. Each lives on one member, and an instance that attaches one is placed there.
# yaml-language-server: $schema=../schemas/seedbed.schema.json
config:
  storage.keep_deleted: 7d   # what a restore overwrites is kept too, like pruned and rebuilt data

storage_pools:
- name: data
  driver: dir

storage_volumes:
- name: database
  pool: data
  description: Outlives the containers that use it
  members:
    node2: {}
- name: cache
  pool: data
  delete: allow        # a source that prunes may delete it with its files
  prune: strict        # but not in an apply that creates another volume
  members:
    "*": {}            # one of this name on every member
