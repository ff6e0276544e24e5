# Alerts for Prometheus: rule_files: [alerts.yml]. They expect every member under the job "ignareo".
groups:
  - name: ignareo
    rules:
      - alert: IgnareoMemberDown
        expr: up{job="ignareo"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          action: "Check its log and restart it. A coordinator resumes its batches; a node's tasks run elsewhere."

      - alert: IgnareoNodeDead
        expr: max(ignareo_cluster_members{job="ignareo", role="node", state="dead"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes died without leaving"
          action: "`ignareo nodes --state dead` names them. They are listed for an hour."

      - alert: IgnareoNodeUnreachable
        expr: ignareo_nodes_unreachable{job="ignareo"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the HTTP API of {{ $value }} nodes"
          action: "`ignareo doctor` names them. Check their firewall and --advertise-http."

      - alert: IgnareoNodeEjected
        expr: ignareo_nodes_ejected{job="ignareo"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is ejected: it has {{ $labels.cause }} errors while other nodes succeed"
          action: "`ignareo doctor` shows the error. Check the node's DNS, routes and CA certificates."

      - alert: IgnareoRefusesBatches
        expr: ignareo_unready{job="ignareo", reason!="draining"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting batches: {{ $labels.reason }}"
          action: >-
            `no_space`, `journal_failing`: free disk space for --data. `name_taken`: give it another --name.
            `full`: cancel running batches, or raise --keep.
            `deposed`, `twin_active`: another coordinator has a copy of its data; stop this one.
            `stale`: start the coordinator with the newest data, or run `ignareo takeover`.

      - alert: IgnareoStorageFillsUp
        expr: |
          sum without (state) (
            ignareo_stored_bytes{job="ignareo", state="running"} or ignareo_unread_bytes{job="ignareo"}
          ) / ignareo_storage_limit_bytes{job="ignareo"} > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Running or unread batches and pools use {{ $value | humanizePercentage }} of --keep on {{ $labels.instance }}"
          action: "Close long-lived open batches and pools, read or purge unread batches, or raise --keep."

      - alert: IgnareoNoActiveCoordinator
        expr: |
          max by (journal) (ignareo_group_active{job="ignareo"}) == 0
            or on () absent(ignareo_standby{job="ignareo"} == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No coordinator is active{{ with $labels.journal }} for the journal {{ . }}{{ end }}"
          action: "Start a coordinator. If a standby is up, its /readyz says why it cannot take over."

      - alert: IgnareoStandbyFailing
        expr: ignareo_journal_failing{job="ignareo"} == 1 and ignareo_standby{job="ignareo"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ $labels.instance }} could not take over"
          action: "`journal_error` in its /status has the cause: usually the database, or the disk for --data."

      - alert: IgnareoSecondPrimary
        expr: ignareo_database_other_primaries{job="ignareo"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a second writable database host ({{ $labels.history }})"
          action: >-
            The log event `second_primary` names it. Check that no coordinator uses it, back it up if it has diverged,
            and make it a replica or stop it.

      - alert: IgnareoTasksWithoutNode
        expr: sum by (instance, reason) (ignareo_batch_tasks_waiting{job="ignareo", reason=~"task_type|where"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tasks wait for a node that can run them ({{ $labels.reason }})"
          action: "`ignareo top` names the task type or the tags. Start a node that has them, or cancel the batch."

      - alert: IgnareoWorkStopped
        expr: ignareo_problems{job="ignareo", severity="error", kind=~"queue_full|paused"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} queues or batches have stopped: {{ $labels.kind }}"
          action: >-
            `ignareo doctor` names them, with the fix. `queue_full`: no addition was accepted for a minute; check the
            queue's consumer. `paused`: the coordinator has paused the work; fix the cause and resume it.

      - alert: IgnareoTasksFail
        expr: |
          sum by (instance) (rate(ignareo_results_total{job="ignareo", status=~"error|unknown"}[5m]))
            > 0.1 * sum by (instance) (rate(ignareo_results_total{job="ignareo"}[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 10% of tasks are failing"
          action: "`ignareo errors ID` groups a batch's failures; `ignareo retry ID` runs them again."

      - alert: IgnareoNothingEnds
        expr: |
          sum by (instance) (ignareo_batch_tasks{job="ignareo", state="running"}) > 0
            and sum by (instance) (increase(ignareo_results_total{job="ignareo"}[15m])) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tasks are running, and none has finished for 15 minutes"
          action: "`ignareo why ID` says what a batch waits for. If tasks take longer, widen this rule's window."

      - alert: IgnareoLoopLags
        expr: |
          histogram_quantile(
            0.9, sum by (instance, loop, le) (rate(ignareo_loop_lag_peak_seconds_bucket{job="ignareo"}[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The event loop of {{ $labels.instance }} stalls for {{ $value | humanizeDuration }} at a time"
          action: "Its CPU is overloaded: move it to another machine, or lower --capacity."

      - alert: IgnareoCertificateExpiresSoon
        expr: ignareo_certificate_expiry_timestamp_seconds{job="ignareo"} - time() < 30 * 86400
        labels: {severity: warning}
        annotations: &expiry
          summary: >-
            The {{ $labels.certificate }} certificate of {{ $labels.instance }} has {{ $value | humanizeDuration }} left
          action: "`member`: `ignareo certs issue NAME`. `ca`: `ignareo certs rotate`. Copy the files and send SIGHUP."

      - alert: IgnareoCertificateExpires
        expr: ignareo_certificate_expiry_timestamp_seconds{job="ignareo"} - time() < 7 * 86400
        labels: {severity: critical}
        annotations: *expiry
