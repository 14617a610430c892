networks:
- name: br0
  config:
    bridge.driver: openvswitch
    tunnel.t1.protocol: gre
