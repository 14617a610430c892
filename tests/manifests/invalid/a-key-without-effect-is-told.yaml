config:
  storage.images_volume: data/images
storage_pools:
- {name: data, driver: zfs, config: {volume.zfs.use_refquota: true}}
- {name: far, driver: ceph}
storage_volumes:
- {name: images, pool: data, config: {security.shifted: true}}
