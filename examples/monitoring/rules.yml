# Alerts for Seedbed; one job is one cluster. Every member reports on the whole cluster, and one that is cut off reports
# the past. So alerts about members, objects and sources take the leader's view, and fire once.
groups:
- name: seedbed
  rules:
  - alert: SeedbedScrapeFailing
    expr: up{job=~"seedbed.*"} == 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} does not answer Prometheus"
      description: "On that machine: seedbed doctor"
  - alert: SeedbedNoLeader
    expr: max by (job) (seedbed_has_leader) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }} has no leader: nothing can be changed"
      description: "On each member: seedbed doctor"
  - alert: SeedbedMemberOutdated
    expr: seedbed_outdated_seconds > 30
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} is cut off from its cluster"
      description: "On that machine: seedbed doctor"
  - alert: SeedbedMemberUnavailable
    expr: max by (job, member, status) (seedbed_cluster_member_status{status=~"offline|blocked"} and on (job, instance) seedbed_leader == 1) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.member }} is {{ $labels.status }}"
      description: "seedbed cluster show {{ $labels.member }}"
  - alert: SeedbedMemberCondition
    expr: max by (job, member, reason) (seedbed_cluster_member_condition and on (job, instance) seedbed_leader == 1) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.member }} has {{ $labels.reason }}"
      description: "seedbed doctor"
  - alert: SeedbedFrequentElections
    expr: max by (job) (changes(seedbed_raft_term[15m])) > 4
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }} elects leaders again and again"
      description: "seedbed logs --since 15m"
  - alert: SeedbedObjectNotReady
    expr: max by (job, kind, project, name, member) (seedbed_object_condition and on (job, instance) seedbed_leader == 1) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.kind }}/{{ $labels.name }} is not ready on {{ $labels.member }}"
      description: "seedbed status"
  - alert: SeedbedSourceStalled
    expr: max by (job, name) (seedbed_source_status{status="stalled"} and on (job, instance) seedbed_leader == 1) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The manifests of source {{ $labels.name }} are not applied"
      description: "seedbed source show {{ $labels.name }}"
  - alert: SeedbedBackupFailing
    expr: max by (job, object, activity) (seedbed_backup_failing and on (job, instance) seedbed_leader == 1) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "The {{ $labels.activity }} of {{ $labels.object }} fails"
      description: "seedbed backup status"
  - alert: SeedbedBackupOverdue
    expr: time() - max by (job, object) (seedbed_backup_due_timestamp_seconds and on (job, instance) seedbed_leader == 1) > 3600
    labels: {severity: warning}
    annotations:
      summary: "The backup of {{ $labels.object }} is overdue by {{ $value | humanizeDuration }}"
      description: "seedbed backup status"
  - alert: SeedbedReplicaLate
    # A standby that is down or has no replica reports no age.
    expr: >-
      max by (job, object) (seedbed_replica_interval_seconds) unless on (job, object)
      max by (job, object) (seedbed_replica_age_seconds) < max by (job, object) (seedbed_replica_interval_seconds) + 60
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.object }} has no recent replica"
      description: "seedbed failover list"
  - alert: SeedbedPoolNearlyFull
    expr: seedbed_storage_pool_used_bytes / seedbed_storage_pool_size_bytes > 0.9
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Pool {{ $labels.pool }} on {{ $labels.instance }} is nearly full"
      description: "seedbed storage volume list {{ $labels.pool }}"
