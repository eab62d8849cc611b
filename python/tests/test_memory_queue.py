"""The threads for the host's memory requests, while the limits allow no further one."""

import threading

from snakepit._calls import memoryrequests, threadlimit


def test_failed_start_is_not_repeated_while_a_thread_serves(monkeypatch):
    attempts, go_on, done = [], threading.Event(), threading.Semaphore(0)

    def refuse(thread):
        attempts.append(thread)
        raise RuntimeError("can't start new thread")

    queue = memoryrequests._Queue("test", 4)
    assert queue.add(go_on.wait) is None
    monkeypatch.setattr(threadlimit, "_FIRST_PAUSE", 3600)
    monkeypatch.setattr(threadlimit, "_LONGEST_PAUSE", 3600)
    monkeypatch.setattr(threading.Thread, "start", refuse)
    refusals = [queue.add(done.release) for _ in range(10)]
    go_on.set()
    assert (refusals, len(attempts)) == ([None] * 10, 1)
    assert all(done.acquire(timeout=30) for _ in range(10))
