"""The SDK's lasting changes to the standard library and to pyplot. No import makes one.

=============  ====================================  =========================================
module         changes                               installed by
=============  ====================================  =========================================
``logs``       StreamHandler.emit, basicConfig       a worker and a forkserver
``exits``      os._exit                              a worker
``eventloop``  get_event_loop of asyncio's policy    a worker, and a harness until it's closed
``finalizers`` sys.unraisablehook                    a worker, and a harness until it's closed
``pyplot``     the list of open figures; with it     a worker, and a harness until it's closed
               Thread.start and executors' submit
``creations``  os.mkdir, sqlite3.connect             a worker, for a setup's second attempt
=============  ====================================  =========================================

``snakepit.plugin`` replaces the standard streams itself, since it also serves programs that aren't
workers. ``temporary`` makes patches that are taken back, as after a forkserver's import.
"""
