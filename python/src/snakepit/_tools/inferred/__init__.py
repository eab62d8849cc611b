"""What edition 1 infers of an author's intent, from bytecode, source and names.

Released programs rely on these answers, so this folder is frozen: it doesn't grow, and a new corner
is answered with edition 2. Other modules import it only for edition 1. The exception is a worker
with a session's folder and without the knob, which watches an import that may yet state an edition.
"""
