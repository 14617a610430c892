- name: The modules make what is declared
  hosts: localhost
  gather_facts: false
  vars:
    url: "unix:{{ lookup('env', 'LXD_DIR') }}/unix.socket"
  tasks:
  - community.general.lxd_project: {url: "{{ url }}", name: shop, description: "{{ owner | default('me') }} sells"}
  - community.general.lxd_profile: {url: "{{ url }}", name: small, config: {limits.memory: "{{ memory | default('128MiB') }}"}}
  - community.general.lxd_container:
      url: "{{ url }}"
      name: web
      state: "{{ state }}"
      target: node2
      source: {type: image, alias: busybox}
      profiles: [default, small]
      config: {user.owner: "{{ owner | default('me') }}"}

# The image has no Python, so these are the tasks that need none. `script` sends a file.
- name: The connection reaches the container through another member
  hosts: web
  connection: community.general.lxd
  gather_facts: false
  tags: [inside]
  tasks:
  - ansible.builtin.raw: hostname > /root/name
  - ansible.builtin.script: "{{ lookup('env', 'HOME') }}/greet.sh"
