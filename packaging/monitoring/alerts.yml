# Alert rules for Prometheus. The scrape job is expected to be named snakepit.
groups:
  - name: snakepit
    rules:
      - alert: SnakepitHostDown
        expr: up{job="snakepit"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The host doesn't answer scrapes.
          description: >-
            Look at its service and its log. Its workers wait for orphan_grace, so a quick start keeps their memory. In
            a cluster the other nodes have taken its sessions over.

      - alert: SnakepitPoolNotReady
        expr: snakepit_pool_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A pool has no worker that serves.
          description: >-
            /readyz says whether the workers are missing or hung. `snakepit pools` has the last error of a start, and `snakepit
            kill WORKER` replaces one that hangs.

      - alert: SnakepitWorkersDying
        expr: sum without (kind) (increase(snakepit_events_total{kind=~"worker_died|worker_killed"}[10m])) > 2.5
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: Several workers of a pool have died or were killed within ten minutes.
          description: >-
            `snakepit events --kind worker_died,worker_killed` has each exit, and `snakepit logs WORKER` its last
            output. A SIGKILL that the host didn't send mostly means that memory ran out; max_memory replaces workers
            before that.

      - alert: SnakepitBreakerOpened
        expr: increase(snakepit_events_total{kind="breaker_opened"}[5m]) > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: A pool refuses calls because its workers keep crashing.
          description: >-
            The breaker closes by itself when a trial call succeeds. `snakepit events` shows the crashes before it. If
            they came with new code, put the old code back and run `snakepit reload`.

      - alert: SnakepitQueueFull
        expr: increase(snakepit_events_total{kind="queue_full"}[5m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: Calls are refused because a pool's queue is full.
          description: >-
            `snakepit top` shows whether calls have become more or slower. Raise pool_size or max_size if the machine
            has room. A larger queue_size helps only with bursts.

      - alert: SnakepitCallsFailing
        expr: sum without (tool, reason) (rate(snakepit_calls_total{reason!~"ok|cancelled|invalid_arguments"}[5m])) / sum without (tool, reason) (rate(snakepit_calls_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5 % of a pool's calls fail.
          description: >-
            The labels tool and reason of snakepit_calls_total say which tools fail, and why. `snakepit help REASON`
            says what to do.

      - alert: SnakepitNoMajority
        expr: snakepit_lease_held == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: A node reaches no majority, and runs no calls of sessions.
          description: >-
            `snakepit cluster status` names the nodes that don't answer. Start them, or mend the network. If they are
            gone for good, `snakepit manual backup` says how to recover.

      - alert: SnakepitNodeDown
        expr: snakepit_nodes{status="down"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node of the cluster is down.
          description: >-
            The others serve its sessions, but one more loss may cost the majority. Start it again, or take it out with
            `snakepit cluster remove` and add another.

      - alert: SnakepitDiskFull
        expr: snakepit_disk_free_bytes < 16 * 1024 * 1024 or snakepit_disk_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of the data directory is full, or refuses to write.
          description: >-
            Calls go on, but new sessions and changes of state are refused, or soon will be. Make room without deleting
            the registry. The host recovers by itself; don't restart it while the disk is full.

      - alert: SnakepitDiskLow
        expr: snakepit_disk_free_bytes < 256 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of the data directory has less than 256 MiB left.
          description: >-
            Make room. Workers' logs in the data directory and old backups can go.

      - alert: SnakepitSessionsNearLimit
        expr: snakepit_sessions_used_ratio >= 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Four fifths of max_sessions are used, or of one token's share.
          description: >-
            At the limit, new sessions are refused. `snakepit status` says which limit is near. Close idle sessions with
            `snakepit sessions close --idle`, or set session_ttl. Or raise max_sessions or session_share_per_token.

      - alert: SnakepitMemoryNotSaved
        expr: snakepit_memory_unsaved_seconds > 300
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A session's memory has had no checkpoint for minutes, and a dead worker would lose those calls.
          description: >-
            The host's log names the session and the cause: a full disk, max_memory_store, max_session_memory, or
            concurrent calls that leave no gap. If checkpoint_interval is above five minutes, raise this rule's
            threshold.

      - alert: SnakepitMemoryCheckpointsFailing
        expr: increase(snakepit_memory_failed_checkpoints_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Checkpoints of sessions' memory keep failing.
          description: >-
            The last good checkpoints are kept, and calls with session_durability sync fail. The host's log names the
            sessions and the causes.

      - alert: SnakepitMemoryLost
        expr: increase(snakepit_memory_lost_calls_total[15m]) > 0 or increase(snakepit_memory_uncounted_losses_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: Sessions have lost calls, or may have, and go on from their last checkpoints.
          description: >-
            The host's log names the sessions, and `snakepit events` shows why their worker or node has ended. Only with
            session_durability async were such calls answered.

      - alert: SnakepitMemoryUnreplicated
        expr: snakepit_memory_unreplicated_sessions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Checkpoints of sessions have fewer copies than memory_copies asks for.
          description: >-
            `snakepit sessions` shows their COPIES. Bring back the nodes that `snakepit cluster status` shows as down,
            and see whether the others have room on their disks and below max_memory_store.

      - alert: SnakepitMemoryMissing
        expr: snakepit_memory_missing_sessions > 0 or snakepit_memory_unloadable_sessions > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No node that is up has the checkpoints of some sessions, or they can't be loaded.
          description: >-
            `snakepit sessions` shows them under TROUBLE. Start the nodes that are down. If their disks are lost, restore
            the sessions from a backup, or close them. If the host's log says that the code can't load them, roll it
            back, or add on_memory_migrate.

      - alert: SnakepitMemoryStoreNearLimit
        expr: snakepit_memory_store_used_ratio >= 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Checkpoints take four fifths of max_memory_store, or of one token's share.
          description: >-
            At the limit, checkpoints fail. `snakepit sessions` shows each session's SIZE. Close idle sessions with
            `snakepit sessions close --idle`, or set session_ttl. Or raise max_memory_store or session_share_per_token.

      - alert: SnakepitBackupFailing
        expr: snakepit_backup_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The scheduled backup isn't written.
          description: >-
            `snakepit status` has the error. Check that backup_dir has room, and that the host's user may write there. If the backup lacks the memory of sessions, mend their on_session_save, bring back their nodes or disks, or close those sessions.

      - alert: SnakepitJobsOverdue
        expr: snakepit_jobs_oldest_due_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A stored job has been due for over 15 minutes, and hasn't started.
          description: >-
            `snakepit jobs --state queued` shows it first, with the refusal that it waits after, and says if jobs are paused.
            Then run `snakepit jobs resume`. For a backlog, add workers or raise job_share.

      - alert: SnakepitJobsFailing
        expr: increase(snakepit_jobs_ended_total{state="failed"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: A stored job, or a run of a repeating one, has failed in the last hour.
          description: >-
            `snakepit jobs --state failed` lists them, and `snakepit jobs show ID` has the arguments and each attempt's error.
            Mend the cause, and run `snakepit jobs retry`.

      - alert: SnakepitTelemetryDropped
        expr: rate(snakepit_telemetry_dropped_total{cause!="not_allowed"}[5m]) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: Measurements, events or spans are dropped.
          description: >-
            With the cause export or span_queue, check the collector or lower trace_ratio. With any other cause, an adapter is
            beyond a limit, mostly by a label with ever new values.
