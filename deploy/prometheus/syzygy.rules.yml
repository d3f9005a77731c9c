# Alerts on syzygyd's /metrics. The runbook is in docs/operating/watching.md. To test them:
#   promtool test rules deploy/prometheus/syzygy.test.yml
# An alert about a target has the label `target`. It fires only for the targets that the scraper's token may view.
groups:
  - name: syzygy
    rules:
      - alert: SyzygyDown
        expr: up{job="syzygy"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "syzygyd at {{ $labels.instance }} is not responding"
          runbook: "Check journalctl -u syzygyd on its host. Waiting pipelines keep retrying, and a running migration continues."
      - alert: SyzygyMissing
        expr: absent(up{job="syzygy"})
        for: 5m # a pod that is replaced also disappears for a moment
        labels: {severity: page}
        annotations:
          summary: "Prometheus finds no syzygyd to scrape"
          runbook: "Run kubectl describe statefulset,pod -l app.kubernetes.io/name=syzygyd in its namespace. If it runs, check that its job is named syzygy."
      - alert: SyzygyNotReady
        expr: syzygy_ready == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "syzygyd at {{ $labels.instance }} is not ready: its store is unreachable or does not accept writes"
          runbook: "Run curl http://HOST:7410/readyz for the reason."
      - alert: SyzygyIndeterminate
        expr: max by (target) (syzygy_target_indeterminate) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.target }} is blocked because the outcome of a run is unknown'
          runbook: 'Run syzygy doctor --target {{ $labels.target }} for the command that resolves it.'
      - alert: SyzygyIncompatibleRelease
        expr: max by (target) (syzygy_target_incompatible) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.target }} runs a release that is incompatible with the schema'
          runbook: 'Run syzygy status --target {{ $labels.target }} for the release and the region. Deploy a release that has the applied migrations.'
      - alert: SyzygyStoreLost
        expr: max by (target) (syzygy_target_store_lost) > 0
        labels: {severity: page}
        annotations:
          summary: "the store of syzygyd was lost or restored, so a pause of {{ $labels.target }} may be gone"
          runbook: 'If it was paused, or a migration was reverted, run syzygy presence gate --pause --target {{ $labels.target }} --reason "store lost" now. Otherwise use --resume, which ends this alert and lets drops run on votes again.'
      - alert: SyzygyActionRequired
        expr: max by (target) (syzygy_target_action_required) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.target }} needs an operator to continue"
          runbook: "Run syzygy status --target {{ $labels.target }} for the cause and the next step."
      - alert: SyzygyWaitsLong
        expr: max by (target) (syzygy_target_wait_seconds) > 900
        labels: {severity: ticket}
        annotations:
          summary: 'a pipeline of {{ $labels.target }} has waited {{ $value | humanizeDuration }} for other regions or the release gate'
          runbook: 'Run syzygy doctor --target {{ $labels.target }} to see what it is waiting for.'
      - alert: SyzygyApplierLost
        expr: increase(syzygy_appliers_lost_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "the lease of an applier expired"
          runbook: "Run syzygy status. Usually another party has taken over, and no action is needed."
      - alert: SyzygyRoundFailed
        expr: increase(syzygy_rounds_failed_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "a migration failed"
          runbook: "Run syzygy status for the step and the error. Fix the migration and rerun the pipelines."
      - alert: SyzygyCertificateEnds
        expr: min(syzygy_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "the certificate of syzygyd expires in {{ $value | humanizeDuration }}"
          runbook: "Replace the file; the daemon reloads it automatically."
      - alert: SyzygyTargetFrozen
        expr: syzygy_frozen_targets > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} target(s) at {{ $labels.instance }} are frozen"
          runbook: "Check journalctl -u syzygyd for the target and the cause, such as a damaged record or one from a newer syzygyd."
      - alert: SyzygyTargetStuck
        expr: max by (target) (syzygy_target_stuck) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.target }} is stuck: votes have expired or conflict, or no process applies a migration that is ready'
          runbook: 'Run syzygy status --target {{ $labels.target }} for the cause. Usually, rerun the post-deploy pipeline.'
      - alert: SyzygyMigrationFailed
        expr: max by (target) (syzygy_target_failed) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'a migration of {{ $labels.target }} has failed'
          runbook: 'Run syzygy status --target {{ $labels.target }} for the error. Fix the cause and rerun the pipeline, or withdraw the migration, or run syzygy abort --target {{ $labels.target }} --reason "...".'
      - alert: SyzygyPostDeployOverdue
        expr: max by (target) (syzygy_target_pending_post_deploy_seconds) > 3 * 86400
        labels: {severity: ticket}
        annotations:
          summary: 'a post-deploy migration of {{ $labels.target }} has been pending for {{ $value | humanizeDuration }} beyond its hold'
          runbook: 'Run syzygy status --target {{ $labels.target }} to see which region blocks it. If the release was abandoned, run syzygy abort --target {{ $labels.target }} --reason "...".'
      - alert: SyzygyReportsRejected
        expr: max by (target) (syzygy_target_rejected_regions) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'sidecar reports from {{ $value }} region(s) of {{ $labels.target }} are being rejected, which blocks post-deploy migrations'
          runbook: 'Run syzygy status --target {{ $labels.target }} for the region. Check the token of its sidecars; their log has the reason.'
      - alert: SyzygyInstancesSilent
        expr: max by (target) (syzygy_target_silent_instances) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value }} instance(s) of {{ $labels.target }} stopped reporting and may block post-deploy migrations'
          runbook: 'Run syzygy presence --target {{ $labels.target }}. After checking that they have stopped, run syzygy presence confirm-gone REGION --target {{ $labels.target }} --reason "...".'
      - alert: SyzygyBackfillWithoutWorker
        expr: max by (target) (syzygy_target_backfill_without_worker_seconds) > 900
        labels: {severity: ticket}
        annotations:
          summary: 'a background backfill of {{ $labels.target }} has had no worker for {{ $value | humanizeDuration }}'
          runbook: 'Run syzygy status --target {{ $labels.target }}. Start syzygy backfill run in any region, or pause the backfill.'
      - alert: SyzygyBackfillFailed
        expr: max by (target) (syzygy_target_failed_backfills) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value }} background backfill(s) of {{ $labels.target }} have failed'
          runbook: 'Run syzygy backfill status for the error. Fix the cause and start syzygy backfill run again.'
