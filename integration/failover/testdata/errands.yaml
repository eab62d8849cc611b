pools:
  - name: errands
    adapter: errands.py
    pool_size: 2
    slots: 4
