# A proxy, web servers and a database: docs/first-service.md.
# yaml-language-server: $schema=../../schemas/seedbed.schema.json
storage_pools:
- {name: data, driver: dir}

networks:
- {name: shop, config: {bridge.mode: fan}}

network_acls:
- name: database
  ingress: [{action: allow, protocol: tcp, destination_port: 5432}]

profiles:
- name: shop
  devices:
    root: {type: disk, path: /, pool: data}
    eth0: {type: nic, name: eth0, network: shop}

instances:
- name: db
  image: shop
  profiles: [shop]
  state: running
  protect: true
  members: {node3: {}}
  devices:
    eth0: {type: nic, name: eth0, network: shop, security.acls: database}
  files:
    /etc/postgresql/15/main/conf.d/shop.conf:
      content: "listen_addresses = '*'\n"
    /etc/postgresql/15/main/pg_hba.conf:
      content: |
        local all postgres peer
        host postgres shop 240.0.0.0/8 scram-sha-256
      on_change: [systemctl, reload, postgresql]
    /etc/systemd/system/postgresql@.service.d/shop.conf:
      content: "[Service]\nExecStartPost=/usr/local/bin/set-password\n"
    /usr/local/bin/set-password: {from: db/set-password, mode: "0755"}
    /etc/shop/password:
      secret: {sops: secrets.env, key: db}
      on_change: [/usr/local/bin/set-password]
  health: {exec: [pg_isready, --host, localhost]}

- name: web
  count: 2
  spread: member
  after: [db]
  image: shop
  profiles: [shop]
  state: running
  delete: allow
  files:
    /etc/nginx/nginx.conf:
      from: web/nginx.conf
      on_change: [systemctl, reload, nginx]
    /usr/local/bin/shop: {from: web/shop, mode: "0755"}
    /etc/shop/password:
      secret: {sops: secrets.env, key: db}
      uid: 33                      # www-data
  health: {http: {path: /}, interval: 2s, timeout: 3s, grace: 30s, min_healthy: 10s, announce: true}

- name: proxy
  after: ["web:1"]
  image: shop
  profiles: [shop]
  state: running
  members: {node1: {}}
  devices:
    http: {type: proxy, listen: "tcp:0.0.0.0:8080", connect: "tcp:127.0.0.1:80"}
  files:
    /etc/nginx/nginx.conf:
      from: proxy/nginx.conf
      on_change: [systemctl, reload, nginx]
  health: {http: {path: /}, interval: 2s, timeout: 3s, grace: 30s}
