instances:
- name: web
  image: box
  count: 2
  renamed_from: front
