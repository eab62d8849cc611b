sleep_after: 700ms
move_after: 20ms
checkpoint_interval: 500ms

pools:
  - name: sync
    adapter: tally.py
    pool_size: 2
    session_durability: sync
  - name: async
    adapter: tally.py
    pool_size: 2
