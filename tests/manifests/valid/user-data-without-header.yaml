profiles:
- name: web
  config:
    cloud-init.user-data: |
      packages: [nginx]
