# One pool, four workers, each a process of its own
adapter: ../digits/digits.py:Digits
python: ${DIGITS_PYTHON:-python3}
pool_size: 4
queue_size: 200
call_timeout: 10s
session_ttl: 30 minutes
