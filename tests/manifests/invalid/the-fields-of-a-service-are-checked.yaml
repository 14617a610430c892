instances:
- name: relative
  image: box
  files:
    etc/motd: {content: hello}
- name: twice
  image: box
  files:
    /etc/motd: {content: hello, secret: hush}
- name: mode
  image: box
  files:
    /etc/motd: {content: hello, mode: "0999"}
- name: checks
  image: box
  health: {tcp: 80, exec: ["true"]}
- name: slow
  image: box
  health: {tcp: 80, interval: 2h}
- name: many
  image: box
  count: 101
