profiles:
- name: web
  description: mine
  config: {}
