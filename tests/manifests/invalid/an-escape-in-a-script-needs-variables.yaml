profiles:
- name: web
  config:
    user.script: |
      echo ${USER}
      echo $${HOME}
