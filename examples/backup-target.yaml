# A backup target: a restic repository. Instances, profiles and volumes name it in `backups.target`: docs/backups.md.
backup_targets:
- name: offsite
  repository: /mnt/backups/site              # mounted on every member; or an address such as s3:https://HOST/BUCKET
  password_file: /etc/seedbed/restic.key     # on every member
  database_keep: daily=7,weekly=4
