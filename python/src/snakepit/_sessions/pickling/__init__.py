"""The pickler of the memory and the interpreter, which each give it a list of rules."""
