"""Confines a process that runs untrusted code. proto/SANDBOX.md is the contract."""
