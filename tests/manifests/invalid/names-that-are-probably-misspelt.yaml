storage_pools:
- name: data
  driver: dir
storage_volumes:
- name: orders
  pool: data
projects:
- name: shop
networks:
- name: shopbr0
  project: shop
network_acls:
- name: web
  ingress:
  - action: allow
    source: wep
profiles:
- name: db
  devices:
    orders: {type: disk, pool: data, source: orders, path: /srv/orders}
    logs: {type: disk, pool: data, source: orders/logs, path: /srv/logs}
    users: {type: disk, pool: data, source: ordres, path: /srv/users}
    eth0: {type: nic, network: shopbr0, security.acls: "web,wbe"}
