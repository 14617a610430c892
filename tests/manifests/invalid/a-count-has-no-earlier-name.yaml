instances:
- name: renamed
  image: box
  count: 2
  renamed_from: front
