"""Where adapters import StreamChunk from."""
