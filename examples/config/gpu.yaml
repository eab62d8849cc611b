# One worker for each GPU, replaced before it eats the machine's memory
adapter: models/vision.py:Vision
pool_size: 4
gpus_per_worker: 1
blas_threads: 4
start_batch_size: 1      # models are loaded one after the other
start_timeout: 10 minutes
timeout_profile: ml_inference
max_memory: 24GiB
memory_grace: 2m
