# For `promtool test rules`. Each test has half an hour of health, and half an hour of its fault.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="snakepit"}', values: 1x30 0x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitHostDown", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_pool_ready', values: 1x30 0x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitPoolNotReady", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_events_total{kind="worker_died"}', values: 0x25 1x4 2+1x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitWorkersDying", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_events_total{kind="breaker_opened"}', values: 0x30 1+1x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitBreakerOpened", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_events_total{kind="queue_full"}', values: 0x30 1+9x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitQueueFull", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_calls_total{reason="ok"}', values: 0+100x60}
      - {series: 'snakepit_calls_total{reason="deadline"}', values: 0+1x30 40+20x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitCallsFailing", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_lease_held', values: 1x30 0x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitNoMajority", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_nodes{status="down"}', values: 0x30 1x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitNodeDown", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_disk_free_bytes', values: 999999999x30 0x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitDiskFull", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_disk_free_bytes', values: 999999999x30 99999999x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitDiskLow", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_sessions_used_ratio', values: 0.79x30 0.8x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitSessionsNearLimit", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_backup_failing', values: 0x30 1x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitBackupFailing", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_telemetry_dropped_total{cause="export"}', values: 0x30 1+5x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitTelemetryDropped", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_memory_unsaved_seconds', values: 4x30 64+60x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitMemoryNotSaved", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_memory_failed_checkpoints_total', values: 0x30 1+1x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitMemoryCheckpointsFailing", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_memory_lost_calls_total', values: 0x50 3x10}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitMemoryLost", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_memory_unreplicated_sessions', values: 0x30 2x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitMemoryUnreplicated", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_memory_missing_sessions', values: 0x30 2x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitMemoryMissing", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_memory_unloadable_sessions', values: 0x30 2x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitMemoryMissing", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_memory_store_used_ratio', values: 0.79x30 0.8x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitMemoryStoreNearLimit", alertstate="firing"})
        eval_time: 59m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_jobs_oldest_due_seconds', values: 0+60x60}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 15m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitJobsOverdue", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]

  - interval: 1m
    input_series:
      - {series: 'snakepit_jobs_ended_total{state="failed"}', values: 0x10 1x90}
      - {series: 'snakepit_jobs_ended_total{state="done"}', values: 0+1x100}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 9m, exp_samples: []}
      - expr: count(ALERTS{alertname="SnakepitJobsFailing", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{value: 1}]
      - {expr: ALERTS, eval_time: 90m, exp_samples: []}
