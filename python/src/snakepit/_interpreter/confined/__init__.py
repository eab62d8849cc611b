"""What runs inside the sandbox: the supervisor, and the kernels that it forks."""
