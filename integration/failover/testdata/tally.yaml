sleep_after: 700ms
orphan_grace: 5s

pools:
  - name: sync
    adapter: tally.py
    pool_size: 2
  - name: async
    adapter: tally.py
    pool_size: 2
    session_durability: async
    checkpoint_interval: 500ms
