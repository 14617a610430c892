# promtool test rules rules-test.yml
# All is well for 20 minutes, whatever the outdated member b says. Then each alert gets its cause.
rule_files: [rules.yml]
tests:
- interval: 2m
  input_series:
  - series: 'up{job="seedbed",instance="a"}'
    values: 1x9 0x40
  alert_rule_test:
  - {alertname: SeedbedScrapeFailing, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedScrapeFailing
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, instance: a, severity: warning}
      exp_annotations: {summary: "a does not answer Prometheus", description: "On that machine: seedbed doctor"}
- interval: 2m
  input_series:
  - series: 'seedbed_has_leader{job="seedbed",instance="a"}'
    values: 1x9 0x40
  alert_rule_test:
  - {alertname: SeedbedNoLeader, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedNoLeader
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, severity: critical}
      exp_annotations: {summary: "seedbed has no leader: nothing can be changed", description: "On each member: seedbed doctor"}
- interval: 2m
  input_series:
  - series: 'seedbed_outdated_seconds{job="seedbed",instance="a"}'
    values: 0x9 60x40
  alert_rule_test:
  - {alertname: SeedbedMemberOutdated, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedMemberOutdated
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, instance: a, severity: warning}
      exp_annotations: {summary: "a is cut off from its cluster", description: "On that machine: seedbed doctor"}
- interval: 2m
  input_series:
  - series: 'seedbed_leader{job="seedbed",instance="a"}'
    values: 1x50
  - series: 'seedbed_cluster_member_status{job="seedbed",instance="a",member="node3",status="offline"}'
    values: 0x9 1x40
  - series: 'seedbed_leader{job="seedbed",instance="b"}'
    values: 0x50
  - series: 'seedbed_cluster_member_status{job="seedbed",instance="b",member="node3",status="offline"}'
    values: 1x50
  alert_rule_test:
  - {alertname: SeedbedMemberUnavailable, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedMemberUnavailable
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, member: node3, status: offline, severity: critical}
      exp_annotations: {summary: "node3 is offline", description: "seedbed cluster show node3"}
- interval: 2m
  input_series:
  - series: 'seedbed_leader{job="seedbed",instance="a"}'
    values: 1x50
  - series: 'seedbed_cluster_member_condition{job="seedbed",instance="a",member="node3",reason="ClockSkew"}'
    values: 0x9 1x40
  - series: 'seedbed_leader{job="seedbed",instance="b"}'
    values: 0x50
  - series: 'seedbed_cluster_member_condition{job="seedbed",instance="b",member="node3",reason="ClockSkew"}'
    values: 1x50
  alert_rule_test:
  - {alertname: SeedbedMemberCondition, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedMemberCondition
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, member: node3, reason: ClockSkew, severity: warning}
      exp_annotations: {summary: "node3 has ClockSkew", description: "seedbed doctor"}
- interval: 2m
  input_series:
  - series: 'seedbed_raft_term{job="seedbed",instance="a"}'
    values: 1x9 2+1x40
  alert_rule_test:
  - {alertname: SeedbedFrequentElections, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedFrequentElections
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, severity: warning}
      exp_annotations: {summary: "seedbed elects leaders again and again", description: "seedbed logs --since 15m"}
- interval: 2m
  input_series:
  - series: 'seedbed_leader{job="seedbed",instance="a"}'
    values: 1x50
  - series: 'seedbed_object_condition{job="seedbed",instance="a",kind="network",project="default",name="br0",member="node2"}'
    values: 0x9 1x40
  - series: 'seedbed_leader{job="seedbed",instance="b"}'
    values: 0x50
  - series: 'seedbed_object_condition{job="seedbed",instance="b",kind="network",project="default",name="br0",member="node2"}'
    values: 1x50
  alert_rule_test:
  - {alertname: SeedbedObjectNotReady, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedObjectNotReady
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, kind: network, project: default, name: br0, member: node2, severity: warning}
      exp_annotations: {summary: "network/br0 is not ready on node2", description: "seedbed status"}
- interval: 2m
  input_series:
  - series: 'seedbed_leader{job="seedbed",instance="a"}'
    values: 1x50
  - series: 'seedbed_source_status{job="seedbed",instance="a",name="site",status="stalled"}'
    values: 0x9 1x40
  - series: 'seedbed_leader{job="seedbed",instance="b"}'
    values: 0x50
  - series: 'seedbed_source_status{job="seedbed",instance="b",name="site",status="stalled"}'
    values: 1x50
  alert_rule_test:
  - {alertname: SeedbedSourceStalled, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedSourceStalled
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, name: site, severity: warning}
      exp_annotations: {summary: "The manifests of source site are not applied", description: "seedbed source show site"}
- interval: 2m
  input_series:
  - series: 'seedbed_storage_pool_used_bytes{job="seedbed",instance="a",pool="data"}'
    values: 80x9 95x40
  - series: 'seedbed_storage_pool_size_bytes{job="seedbed",instance="a",pool="data"}'
    values: 100x50
  alert_rule_test:
  - {alertname: SeedbedPoolNearlyFull, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedPoolNearlyFull
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed, instance: a, pool: data, severity: warning}
      exp_annotations: {summary: "Pool data on a is nearly full", description: "seedbed storage volume list data"}
- interval: 2m
  input_series:
  - series: 'seedbed_leader{job="seedbed",instance="a"}'
    values: 1x50
  - series: 'seedbed_backup_failing{job="seedbed",instance="a",object="instance/db",target="offsite",activity="backup"}'
    values: 0x9 1x40
  - series: 'seedbed_backup_due_timestamp_seconds{job="seedbed",instance="a",object="instance/db",target="offsite"}'
    values: 1200x50
  alert_rule_test:
  - {alertname: SeedbedBackupFailing, eval_time: 40m, exp_alerts: []}
  - alertname: SeedbedBackupFailing
    eval_time: 60m
    exp_alerts:
    - exp_labels: {job: seedbed, object: instance/db, activity: backup, severity: warning}
      exp_annotations: {summary: "The backup of instance/db fails", description: "seedbed backup status"}
  - {alertname: SeedbedBackupOverdue, eval_time: 70m, exp_alerts: []}
  - alertname: SeedbedBackupOverdue
    eval_time: 90m
    exp_alerts:
    - exp_labels: {job: seedbed, object: instance/db, severity: warning}
      exp_annotations: {summary: "The backup of instance/db is overdue by 1h 10m 0s", description: "seedbed backup status"}
- interval: 1m
  input_series:
  - series: 'seedbed_replica_interval_seconds{job="seedbed",instance="a",object="instance/db"}'
    values: 10x30
  - series: 'seedbed_replica_age_seconds{job="seedbed",instance="b",object="instance/db"}'
    values: 5x9 65+60x20
  alert_rule_test:
  - {alertname: SeedbedReplicaLate, eval_time: 12m, exp_alerts: []}
  - alertname: SeedbedReplicaLate
    eval_time: 20m
    exp_alerts:
    - exp_labels: {job: seedbed, object: instance/db, severity: warning}
      exp_annotations: {summary: "instance/db has no recent replica", description: "seedbed failover list"}
