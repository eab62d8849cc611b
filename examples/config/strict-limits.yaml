# Untrusted work, held tightly
adapter: plugins/run.py:Run
pool_size: 2
isolation: pidns
limit:
  memory: 512MiB
  open_files: 128
  processes: 32
  cpu: 0.5
max_memory: 400MiB
max_calls: 100
queue_size: 20
queue_timeout: 1s
call_timeout: 5s
cancel_grace: 200ms
max_payload: 4MiB
breaker_threshold: 3
