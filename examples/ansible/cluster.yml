# Installs Seedbed and makes one cluster of the group `seedbed`. A second run changes nothing.
# It needs seedbed.deb (make deb) beside it, and the variable cluster_password, best from a vault.
- name: Install Seedbed
  hosts: seedbed
  become: true
  gather_facts: false
  tags: [install]
  tasks:
  - name: Copy the package
    ansible.builtin.copy: {src: seedbed.deb, dest: /var/cache/seedbed.deb, mode: "0644"}
  - name: Install what containers need
    ansible.builtin.apt: {name: [lxc, squashfs-tools], cache_valid_time: 3600}
  - name: Install the package
    ansible.builtin.apt: {deb: /var/cache/seedbed.deb}
  - name: Start the daemon
    ansible.builtin.systemd: {name: seedbed, enabled: true, state: started}

- name: Form the cluster, one member after the other
  hosts: seedbed
  become: true
  gather_facts: false
  serial: 1
  tags: [cluster]
  tasks:
  - name: Form or join
    ansible.builtin.command:
      cmd: seedbed init --preseed
      stdin: |
        cluster:
          enabled: true
          cluster_password: {{ cluster_password | to_json }}
          members:
        {% for name in groups.seedbed %}
            {{ name }}: {address: "{{ hostvars[name].ansible_host }}:8443"}
        {% endfor %}
    no_log: true
    register: init
    changed_when: "'Nothing to do' not in init.stderr"
    failed_when: false
  - name: Say why it failed
    ansible.builtin.fail:
      msg: "{{ init.stderr | default(init.msg, true) | replace(cluster_password, '***') }}"
    when: init.rc != 0
