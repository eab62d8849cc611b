"""Results and chunks by the return hint of their tool: what is sent, and whether it fits."""
