# Alerts for `seedbed watch --listen`, scraped over plain HTTP by a job whose name starts with seedbed-watch.
# The label `name` is that of the source, which for a site is the site's name.
groups:
- name: seedbed-watch
  rules:
  - alert: SeedbedControllerDown
    expr: max by (job) (up{job=~"seedbed-watch.*"}) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "No controller of {{ $labels.job }} runs: commits are not applied, and drift is not repaired"
      description: "On its machine: journalctl --unit 'seedbed-watch@*'"
  - alert: SeedbedControllerStalled
    expr: max by (job, name) (seedbed_source_status{job=~"seedbed-watch.*", status="stalled"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The manifests of {{ $labels.name }} are not applied"
      description: "seedbed source show {{ $labels.name }} --remote REMOTE"
  - alert: SeedbedControllerSuspended
    expr: max by (job, name) (seedbed_source_status{job=~"seedbed-watch.*", status="suspended"}) == 1
    for: 1d
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.name }} has been suspended for a day"
      description: "seedbed source resume {{ $labels.name }} --remote REMOTE"
  - alert: SeedbedControllerFailing
    expr: max by (job, site) (seedbed_watch_failing) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The rounds of {{ or $labels.site $labels.job }} keep failing"
      description: "seedbed doctor --remote REMOTE"
  - alert: SeedbedControllerDrift
    expr: max by (job, site) (seedbed_watch_unrepaired_objects) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "{{ or $labels.site $labels.job }} has drift that is not repaired"
      description: "seedbed drift --remote REMOTE"
  - alert: SeedbedControllerUnconverged
    expr: max by (job, site) (seedbed_watch_unconverged_objects) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ or $labels.site $labels.job }} has objects that are unhealthy or need a restart"
      description: "seedbed status --remote REMOTE"
