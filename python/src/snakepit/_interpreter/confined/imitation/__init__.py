"""Edition 1's imitation of IPython. It's frozen: a further habit is answered with edition 2.

``confined.display`` and ``confined.ipython`` belong to it, and stay where checkpoints name them.
"""
