# Each alert of syzygy.rules.yml: one case in which it fires, and one in which it does not.
rule_files: [syzygy.rules.yml]
evaluation_interval: 1m
tests:
  - name: SyzygyDown
    interval: 1m
    input_series:
      - {series: 'up{job="syzygy",instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyDown
        exp_alerts:
          - exp_labels: {"severity": "page", "job": "syzygy", "instance": "a:7410"}
            exp_annotations:
              summary: "syzygyd at a:7410 is not responding"
              runbook: "Check journalctl -u syzygyd on its host. Waiting pipelines keep retrying, and a running migration continues."
  - name: SyzygyDown, not firing
    interval: 1m
    input_series:
      - {series: 'up{job="syzygy",instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyDown, exp_alerts: []}
  - name: SyzygyMissing
    interval: 1m
    input_series:
      - {series: 'up{job="syzygy",instance="a:7410"}', values: '1 1 stale'}
      - {series: 'up{job="other",instance="b:80"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 8m
        alertname: SyzygyMissing
        exp_alerts:
          - exp_labels: {"severity": "page", "job": "syzygy"}
            exp_annotations:
              summary: "Prometheus finds no syzygyd to scrape"
              runbook: "Run kubectl describe statefulset,pod -l app.kubernetes.io/name=syzygyd in its namespace. If it runs, check that its job is named syzygy."
  - name: SyzygyMissing, not firing while a pod is replaced
    interval: 1m
    input_series:
      - {series: 'up{job="syzygy",instance="a:7410"}', values: '1 1 stale'}
      - {series: 'up{job="syzygy",instance="b:7410"}', values: '_x5 1x5'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SyzygyMissing, exp_alerts: []}
      - {eval_time: 8m, alertname: SyzygyMissing, exp_alerts: []}
  - name: SyzygyNotReady
    interval: 1m
    input_series:
      - {series: 'syzygy_ready{instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyNotReady
        exp_alerts:
          - exp_labels: {"severity": "page", "instance": "a:7410"}
            exp_annotations:
              summary: "syzygyd at a:7410 is not ready: its store is unreachable or does not accept writes"
              runbook: "Run curl http://HOST:7410/readyz for the reason."
  - name: SyzygyNotReady, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_ready{instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyNotReady, exp_alerts: []}
  - name: SyzygyIndeterminate
    interval: 1m
    input_series:
      - {series: 'syzygy_target_indeterminate{target="orders",instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyIndeterminate
        exp_alerts:
          - exp_labels: {"severity": "page", "target": "orders"}
            exp_annotations:
              summary: "orders is blocked because the outcome of a run is unknown"
              runbook: "Run syzygy doctor --target orders for the command that resolves it."
  - name: SyzygyIndeterminate, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_indeterminate{target="orders",instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyIndeterminate, exp_alerts: []}
  - name: SyzygyWaitsLong
    interval: 1m
    input_series:
      - {series: 'syzygy_target_wait_seconds{target="orders",instance="a:7410"}', values: '901+60x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyWaitsLong
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "a pipeline of orders has waited 20m 1s for other regions or the release gate"
              runbook: "Run syzygy doctor --target orders to see what it is waiting for."
  - name: SyzygyWaitsLong, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_wait_seconds{target="orders",instance="a:7410"}', values: '0+60x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyWaitsLong, exp_alerts: []}
  - name: SyzygyApplierLost
    interval: 1m
    input_series:
      - {series: 'syzygy_appliers_lost_total{instance="a:7410"}', values: '0 0 1x8'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyApplierLost
        exp_alerts:
          - exp_labels: {"severity": "ticket", "instance": "a:7410"}
            exp_annotations:
              summary: "the lease of an applier expired"
              runbook: "Run syzygy status. Usually another party has taken over, and no action is needed."
  - name: SyzygyApplierLost, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_appliers_lost_total{instance="a:7410"}', values: '7x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyApplierLost, exp_alerts: []}
  - name: SyzygyRoundFailed
    interval: 1m
    input_series:
      - {series: 'syzygy_rounds_failed_total{instance="a:7410"}', values: '0 0 1x8'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyRoundFailed
        exp_alerts:
          - exp_labels: {"severity": "ticket", "instance": "a:7410"}
            exp_annotations:
              summary: "a migration failed"
              runbook: "Run syzygy status for the step and the error. Fix the migration and rerun the pipelines."
  - name: SyzygyRoundFailed, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_rounds_failed_total{instance="a:7410"}', values: '7x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyRoundFailed, exp_alerts: []}
  - name: SyzygyCertificateEnds
    interval: 1m
    input_series:
      - {series: 'syzygy_certificate_expiry_timestamp_seconds{instance="a:7410"}', values: '864300x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyCertificateEnds
        exp_alerts:
          - exp_labels: {"severity": "ticket"}
            exp_annotations:
              summary: "the certificate of syzygyd expires in 10d 0h 0m 0s"
              runbook: "Replace the file; the daemon reloads it automatically."
  - name: SyzygyCertificateEnds, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_certificate_expiry_timestamp_seconds{instance="a:7410"}', values: '1814400x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyCertificateEnds, exp_alerts: []}
  - name: SyzygyTargetFrozen
    interval: 1m
    input_series:
      - {series: 'syzygy_frozen_targets{instance="a:7410"}', values: '2x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyTargetFrozen
        exp_alerts:
          - exp_labels: {"severity": "page", "instance": "a:7410"}
            exp_annotations:
              summary: "2 target(s) at a:7410 are frozen"
              runbook: "Check journalctl -u syzygyd for the target and the cause, such as a damaged record or one from a newer syzygyd."
  - name: SyzygyTargetFrozen, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_frozen_targets{instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyTargetFrozen, exp_alerts: []}
  - name: SyzygyActionRequired
    interval: 1m
    input_series:
      - {series: 'syzygy_target_action_required{target="orders",instance="a:7410"}', values: '1x10'}
      - {series: 'syzygy_target_action_required{target="orders",instance="b:7410"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 3m, alertname: SyzygyActionRequired, exp_alerts: []}
      - eval_time: 6m
        alertname: SyzygyActionRequired
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "orders needs an operator to continue"
              runbook: "Run syzygy status --target orders for the cause and the next step."
  - name: SyzygyTargetStuck
    interval: 1m
    input_series:
      - {series: 'syzygy_target_stuck{target="orders",instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyTargetStuck
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "orders is stuck: votes have expired or conflict, or no process applies a migration that is ready"
              runbook: "Run syzygy status --target orders for the cause. Usually, rerun the post-deploy pipeline."
  - name: SyzygyTargetStuck, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_stuck{target="orders",instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyTargetStuck, exp_alerts: []}
  - name: SyzygyMigrationFailed
    interval: 1m
    input_series:
      - {series: 'syzygy_target_failed{target="orders",instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyMigrationFailed
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "a migration of orders has failed"
              runbook: 'Run syzygy status --target orders for the error. Fix the cause and rerun the pipeline, or withdraw the migration, or run syzygy abort --target orders --reason "...".'
  - name: SyzygyMigrationFailed, once for each target of several daemons
    interval: 1m
    input_series:
      - {series: 'syzygy_target_failed{target="orders",instance="a:7410"}', values: '1x10'}
      - {series: 'syzygy_target_failed{target="orders",instance="b:7410"}', values: '1x10'}
      - {series: 'syzygy_target_failed{target="billing",instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyMigrationFailed
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "a migration of orders has failed"
              runbook: 'Run syzygy status --target orders for the error. Fix the cause and rerun the pipeline, or withdraw the migration, or run syzygy abort --target orders --reason "...".'
          - exp_labels: {"severity": "ticket", "target": "billing"}
            exp_annotations:
              summary: "a migration of billing has failed"
              runbook: 'Run syzygy status --target billing for the error. Fix the cause and rerun the pipeline, or withdraw the migration, or run syzygy abort --target billing --reason "...".'
  - name: SyzygyMigrationFailed, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_failed{target="orders",instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyMigrationFailed, exp_alerts: []}
  - name: SyzygyPostDeployOverdue
    interval: 1m
    input_series:
      - {series: 'syzygy_target_pending_post_deploy_seconds{target="orders",instance="a:7410"}', values: '345600x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyPostDeployOverdue
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "a post-deploy migration of orders has been pending for 4d 0h 0m 0s beyond its hold"
              runbook: 'Run syzygy status --target orders to see which region blocks it. If the release was abandoned, run syzygy abort --target orders --reason "...".'
  - name: SyzygyPostDeployOverdue, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_pending_post_deploy_seconds{target="orders",instance="a:7410"}', values: '259200x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyPostDeployOverdue, exp_alerts: []}
  - name: SyzygyIncompatibleRelease
    interval: 1m
    input_series:
      - {series: 'syzygy_target_incompatible{target="orders",instance="a:7410"}', values: '_x5 1x5'}
    alert_rule_test:
      - {eval_time: 3m, alertname: SyzygyIncompatibleRelease, exp_alerts: []}
      - eval_time: 6m
        alertname: SyzygyIncompatibleRelease
        exp_alerts:
          - exp_labels: {"severity": "page", "target": "orders"}
            exp_annotations:
              summary: "orders runs a release that is incompatible with the schema"
              runbook: "Run syzygy status --target orders for the release and the region. Deploy a release that has the applied migrations."
  - name: SyzygyReportsRejected
    interval: 1m
    input_series:
      - {series: 'syzygy_target_rejected_regions{target="orders",instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyReportsRejected
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "sidecar reports from 1 region(s) of orders are being rejected, which blocks post-deploy migrations"
              runbook: "Run syzygy status --target orders for the region. Check the token of its sidecars; their log has the reason."
  - name: SyzygyReportsRejected, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_rejected_regions{target="orders",instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyReportsRejected, exp_alerts: []}
  - name: SyzygyInstancesSilent
    interval: 1m
    input_series:
      - {series: 'syzygy_target_silent_instances{target="orders",instance="a:7410"}', values: '2x70'}
    alert_rule_test:
      - eval_time: 65m
        alertname: SyzygyInstancesSilent
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "2 instance(s) of orders stopped reporting and may block post-deploy migrations"
              runbook: 'Run syzygy presence --target orders. After checking that they have stopped, run syzygy presence confirm-gone REGION --target orders --reason "...".'
  - name: SyzygyInstancesSilent, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_silent_instances{target="orders",instance="a:7410"}', values: '2x30 0x40'}
    alert_rule_test:
      - {eval_time: 65m, alertname: SyzygyInstancesSilent, exp_alerts: []}
  - name: SyzygyBackfillWithoutWorker
    interval: 1m
    input_series:
      - {series: 'syzygy_target_backfill_without_worker_seconds{target="orders",instance="a:7410"}', values: '1800x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyBackfillWithoutWorker
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "a background backfill of orders has had no worker for 30m 0s"
              runbook: "Run syzygy status --target orders. Start syzygy backfill run in any region, or pause the backfill."
  - name: SyzygyBackfillWithoutWorker, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_backfill_without_worker_seconds{target="orders",instance="a:7410"}', values: '900x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyBackfillWithoutWorker, exp_alerts: []}
  - name: SyzygyBackfillFailed
    interval: 1m
    input_series:
      - {series: 'syzygy_target_failed_backfills{target="orders",instance="a:7410"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SyzygyBackfillFailed
        exp_alerts:
          - exp_labels: {"severity": "ticket", "target": "orders"}
            exp_annotations:
              summary: "1 background backfill(s) of orders have failed"
              runbook: "Run syzygy backfill status for the error. Fix the cause and start syzygy backfill run again."
  - name: SyzygyBackfillFailed, not firing
    interval: 1m
    input_series:
      - {series: 'syzygy_target_failed_backfills{target="orders",instance="a:7410"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SyzygyBackfillFailed, exp_alerts: []}
  - name: a lost store pages until an operator has paused or resumed the target
    interval: 1m
    input_series:
      - {series: 'syzygy_target_store_lost{instance="a", target="orders"}', values: "1 1 stale"}
    alert_rule_test:
      - eval_time: 1m
        alertname: SyzygyStoreLost
        exp_alerts:
          - exp_labels: {severity: page, target: orders}
            exp_annotations:
              summary: "the store of syzygyd was lost or restored, so a pause of orders may be gone"
              runbook: 'If it was paused, or a migration was reverted, run syzygy presence gate --pause --target orders --reason "store lost" now. Otherwise use --resume, which ends this alert and lets drops run on votes again.'
      - {eval_time: 3m, alertname: SyzygyStoreLost, exp_alerts: []}
