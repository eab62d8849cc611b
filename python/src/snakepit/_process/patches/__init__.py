"""The SDK's lasting changes to the standard library. No import makes one.

=============  ====================================  =========================================
module         changes                               installed by
=============  ====================================  =========================================
``logs``       StreamHandler.emit, basicConfig       a worker and a forkserver
``exits``      os._exit                              a worker
``eventloop``  get_event_loop of asyncio's policy    a worker, and a harness until it's closed
``finalizers`` sys.unraisablehook                    a worker, and a harness until it's closed
``creations``  os.mkdir, sqlite3.connect             a worker, for a setup's second attempt
=============  ====================================  =========================================

``snakepit.plugin`` replaces the standard streams itself, since it also serves programs that aren't
workers. The patches that last only for a forkserver's import are in ``_fork``.
"""
