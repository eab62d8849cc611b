"""``builtin:interpreter``: runs callers' code in processes beside the worker. See DESIGN.md."""
