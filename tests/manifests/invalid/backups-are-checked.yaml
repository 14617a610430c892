backup_targets:
- {name: offsite, repository: 'rest:https://ops:hunter2@backup.example/site', password_file: restic.key}
- {name: nearby, repository: backups, password_file: /etc/restic.key, database_keep: daily=0}
profiles:
- name: backed-up
  config:
    backups.target: offsite
    backups.schedule: 0 0 30 2 *
    backups.keep: dayly=7
    backups.exclude: /var/cache/*,/**
