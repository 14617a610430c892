# promtool test rules controller-rules-test.yml
# All is well for 20 minutes, also while the second controller b is down. Then each alert gets its cause.
rule_files: [controller-rules.yml]
tests:
- interval: 2m
  input_series:
  - {series: 'up{job="seedbed-watch",instance="a"}', values: 1x9 0x40}
  - {series: 'up{job="seedbed-watch",instance="b"}', values: 0x50}
  - {series: 'seedbed_source_status{job="seedbed-watch",name="berlin",status="stalled"}', values: 0x9 1x40}
  - {series: 'seedbed_source_status{job="seedbed-watch",name="paris",status="suspended"}', values: 0x9 1x800}
  - {series: 'seedbed_watch_failing{job="seedbed-watch",site="berlin"}', values: 0x9 1x40}
  - {series: 'seedbed_watch_unrepaired_objects{job="seedbed-watch"}', values: 0x9 3x40}
  alert_rule_test:
  - {alertname: SeedbedControllerDown, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedControllerDown
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed-watch, severity: critical}
      exp_annotations:
        summary: "No controller of seedbed-watch runs: commits are not applied, and drift is not repaired"
        description: "On its machine: journalctl --unit 'seedbed-watch@*'"
  - {alertname: SeedbedControllerStalled, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedControllerStalled
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed-watch, name: berlin, severity: warning}
      exp_annotations: {summary: "The manifests of berlin are not applied", description: "seedbed source show berlin --remote REMOTE"}
  - {alertname: SeedbedControllerSuspended, eval_time: 23h, exp_alerts: []}
  - alertname: SeedbedControllerSuspended
    eval_time: 25h
    exp_alerts:
    - exp_labels: {job: seedbed-watch, name: paris, severity: warning}
      exp_annotations: {summary: "paris has been suspended for a day", description: "seedbed source resume paris --remote REMOTE"}
  - {alertname: SeedbedControllerFailing, eval_time: 19m, exp_alerts: []}
  - alertname: SeedbedControllerFailing
    eval_time: 40m
    exp_alerts:
    - exp_labels: {job: seedbed-watch, site: berlin, severity: warning}
      exp_annotations: {summary: "The rounds of berlin keep failing", description: "seedbed doctor --remote REMOTE"}
  - {alertname: SeedbedControllerDrift, eval_time: 40m, exp_alerts: []}
  - alertname: SeedbedControllerDrift
    eval_time: 60m
    exp_alerts:
    - exp_labels: {job: seedbed-watch, severity: warning}
      exp_annotations: {summary: "seedbed-watch has drift that is not repaired", description: "seedbed drift --remote REMOTE"}
