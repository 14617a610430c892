profiles:
- name: web
  config: {environment.LOG_LEVEL: debug}
