config:
  raw.lxc: lxc.apparmor.profile=unconfined
