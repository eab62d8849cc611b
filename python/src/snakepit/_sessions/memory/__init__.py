"""A session's memory: the dict, its checkpoints, and the store's socket. Imported at first use."""
