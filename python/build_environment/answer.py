"""Answers a request: finds the environment, has it built, or lets a script do without.

A host that lacks a private index of `setup`, and has none in its place, builds nothing and runs in
the environment of `setup`. A host whose indexes, variables or local files differ builds anew. If it
can't, it runs in the environment of `setup` with a warning.

What a variable such as UV_NO_DEV has decided for `setup` holds until the next `setup`, for a
host that lacks the variable. A pack counts as a `setup`, unless a variable has chosen its groups:
then a host runs in its environment only if it can't build its own.
"""

import contextlib
import os
import shutil
from dataclasses import replace
from pathlib import Path

from . import deployed, store
from .formats import digest, name_of
from .indexes import private_ones, remote_lists
from .key import Key
from .lock import Pins, moved, pins_of, update_lock
from .passwords import anonymous, masked
from .request import CannotBuildError, InstallError, Request
from .variables import FOR_PACK_ALONE
from .wanted import Needs, needs_of


def answer(r: Request) -> dict[str, object]:
    """Gives the fields of Environment in Go."""
    if r.setup or r.requirements or r.packages or r.project or Path(r.lock).exists():
        return environment(r)
    from . import interpreter  # noqa: PLC0415 - it's slow to import

    lacks = interpreter.lacking(r)
    if lacks == [] and not r.named and interpreter.is_another_pools(r):
        try:
            return environment(r)
        except (ValueError, OSError) as why:
            return {"warning": masked(interpreter.warning_of_origins(r, why))}
    if lacks == []:  # the script runs in this interpreter, and needs no environment
        warning = "" if r.named else interpreter.warning_of_versions(r)
        return {"warning": masked(warning)} if warning else {}
    try:
        return environment(r, can_do_without=lacks is not None)
    except (CannotBuildError, OSError) as why:
        if lacks is None or not r.source:
            raise
        return {"warning": masked(interpreter.warning_of_failure(r, lacks, why))}


def environment(r: Request, *, can_do_without: bool = False) -> dict[str, object]:
    """Finds the environment, or builds it if the request has the SDK's source."""
    needs = needs_of(r)
    pins, warnings = pins_of(r, needs), needs.warnings()
    key = key_of(r, needs, pins)
    folder = None if r.upgrade else find(r, key, pins)
    built, keys = False, [key]
    note = latest_note(key, pins)
    has_version = misplaced(r, needs, folder) if folder else {}
    if has_version:
        folder = None
        lost = [pin for pin in pins.lines if has_version.get(name_of(pin)) is False]
        warnings += [f"{pin} is resolved again: its private index lacks it" for pin in lost]
        pins = Pins([pin for pin in pins.lines if pin not in lost], current=False)
    if folder is None:
        if not r.source:
            return {"missing": True}
        from .build import build  # noqa: PLC0415 - finding an environment doesn't need it
        from .prune import remove_outdated  # noqa: PLC0415

        series = key.series(pins)
        try:
            check_indexes(r, needs, note)
            folder = build(r, needs, pins, series, can_do_without=can_do_without)
            # A build backend can write files into a local project, which later keys then have.
            keys.append(Key(r, needs))
            if r.bundle and not deployed.is_shared(folder):
                keys = [Key(replace(r, bundle=""), needs)]
            folder = settle(r, keys, pins, folder)
            built = True
        except (InstallError, OSError) as why:
            folder = last_resort(r, key, pins, why, warnings)
        if built and series:
            remove_outdated(folder, series)
    record = store.record_of(folder)
    if record is None:
        msg = f"{folder} was removed just now: try again"
        raise ValueError(msg)
    note_use(keys, pins, folder)
    for url in () if built else key.unfetched:
        warnings.append(
            f"{url} can't be fetched: if it has changed, run `snakepit setup --upgrade`"
        )
    if note and note.folder != folder.name and lacks_indexes(r, needs, note):
        warnings.append(
            "this host has other indexes than `snakepit setup` had, so its packages may be others"
        )
    if added := store.additions(folder, record):
        warnings.append(
            f"{folder} has packages that no requirement names: {', '.join(added[:10])}. If they "
            "aren't meant for this pool, remove that folder and run `snakepit setup`"
        )
    if r.setup:
        remember(r, needs, folder, record)
    elif changed := moved(pins.lines, record.pins):
        warnings.append(f"{', '.join(changed)} of {r.lock} can't be kept: run `snakepit setup`")
    lock = r.lock if Path(r.lock).exists() else needs.lock_of_uv()
    found = {"dir": str(folder), "built": built, "packages": record.packages, "lock": lock}
    warning = masked(". ".join(warnings + record.warnings))
    return found | {"warning": warning} if warning else found


def key_of(r: Request, needs: Needs, pins: Pins) -> Key:
    """Gives the pool's key. A bundle may have an environment that can serve no other bundle."""
    own = Key(replace(r, bundle=""), needs)
    return Key(r, needs) if r.bundle and find(r, own, pins) is None else own


def find(r: Request, key: Key, pins: Pins) -> Path | None:
    """Gives the environment that `setup` has given to the pool, or else the key's intact one."""
    note = store.note_at(key.note(pins))
    # An image may add a package after `setup`. Only the pools that had the environment keep it.
    if note and key.accepts(note) and store.is_whole(Path(r.cache, note.folder), thorough=r.setup):
        return Path(r.cache, note.folder).resolve()
    if r.setup and not pins.lines and store.is_intact(key.upgraded(), thorough=True):
        return key.upgraded().resolve()
    # An adapter may install a package while it runs.
    own, shared = key.own_link(pins), key.link(pins)
    record = store.record_of(own)
    if record and store.additions(own, record) and store.is_whole(own, thorough=r.setup):
        return own.resolve()
    return shared.resolve() if store.is_intact(shared, thorough=r.setup) else None


def latest_note(key: Key, pins: Pins) -> store.Note | None:
    """Gives the note of `setup`, or else that of a pack."""
    return store.note_at(key.note(pins)) or store.note_at(key.note_of_pack(pins))


def misplaced(r: Request, needs: Needs, folder: Path) -> dict[str, bool]:
    """Gives `hidden.revealed`, but nothing for a host with a lock, which asks no index."""
    record = store.record_of(folder)
    if not (record and record.passed_over) or (Path(r.lock).exists() and not r.setup):
        return {}
    from .hidden import revealed  # noqa: PLC0415 - few environments need it

    return revealed(needs, record)


def passed_over(folder: Path) -> set[str]:
    """Gives Record.passed_over of an environment."""
    record = store.record_of(folder)
    return set(record.passed_over if record else ())


def check_indexes(r: Request, needs: Needs, note: store.Note | None) -> None:
    """Raises InstallError if a host lacks an index that `setup` had, and has no other instead."""
    if note and lacks_indexes(r, needs, note) and set(digests_of_private(needs)) < {*note.private}:
        msg = "`snakepit setup` had a private index, a mirror or find-links that this host lacks, "
        msg += "and a public package could take the place of one from there"
        raise InstallError(msg)


def lacks_indexes(r: Request, needs: Needs, note: store.Note) -> bool:
    """Tells whether `setup` had a private index that this host hasn't."""
    if r.setup or not note.private or store.record_of(Path(r.cache, note.folder)) is None:
        return False
    return not set(note.private) <= set(digests_of_private(needs))


def digests_of_private(needs: Needs) -> list[str]:
    """Gives the value of Note.private for this machine."""
    return sorted({digest(anonymous(url)) for url in private_ones(needs)})


def note_use(keys: list[Key], pins: Pins, folder: Path) -> None:
    """Notes that the pool has had a shared environment, which it keeps if a package is added."""
    for key in keys:
        if key.link(pins).resolve() == folder != key.own_link(pins).resolve():
            with contextlib.suppress(OSError):  # the folder can be another user's
                store.publish(folder, key.own_link(pins))


def settle(r: Request, keys: list[Key], pins: Pins, folder: Path) -> Path:
    """Publishes a new environment, or removes it and gives the one that was complete first."""
    record = store.record_of(folder)
    resolved = Pins(record.pins if record else [], current=True)
    # The links for the resolved versions serve later requests whose lock has them.
    links = [key.link(p) for p in (pins, resolved) for key in keys]
    rivals = [links[0], links[-1]]
    if r.upgrade:  # a URL can give other code in the same version
        former = store.record_of(links[-1])
        # A warning tells of an index or an installer that the other build may not have had.
        is_same = record and former and record.warnings == former.warnings
        rivals = [links[-1]] if record and is_same and record.packages == record.pins else []
    with store.exclusively(Path(r.cache)):
        intact = [link for link in links if store.is_intact(link, thorough=True)]
        intact = [link for link in intact if passed_over(link) <= passed_over(folder)]
        winner = next((link.resolve() for link in rivals if link in intact), folder)
        for link in links if winner == folder else links[: len(keys)]:
            if link not in intact:
                store.publish(winner, link)
        if r.upgrade:  # hosts of other projects without a lock keep the link that they have
            for link in links[len(keys) :] + [key.upgraded() for key in keys]:
                store.publish(winner, link)
    if winner != folder:
        shutil.rmtree(folder)
    return winner


def last_resort(r: Request, key: Key, pins: Pins, why: Exception, warnings: list[str]) -> Path:
    """Gives a host that can't build what `setup` has built, with a warning. Else it raises why."""
    from .programs import reason_of  # noqa: PLC0415 - finding an environment doesn't need it

    note = latest_note(key, pins)
    record = store.record_of(Path(r.cache, note.folder)) if note else None
    if r.setup or note is None or record is None:
        raise why
    folder = Path(r.cache, note.folder).resolve()
    is_current = key.accepts(note) and not store.is_stale(record)
    fault = "is damaged" if is_current else "was built from other indexes or local files"
    if note.lock != r.lock:
        fault = "was built for a pack, which may have other packages"
    warnings.append(
        f"the pool runs in {folder}, which {fault}. A new environment can't be built: "
        f"{reason_of(why)}. Run `snakepit setup`"
    )
    return folder


def remember(r: Request, needs: Needs, folder: Path, record: store.Record) -> None:
    """Writes the lock unless it's right, and the notes that lead the pool's hosts to the folder."""
    wanted = needs.plain()
    has_packages = wanted.packages or wanted.files or needs.beyond_pip() or needs.sdk_extras()
    if has_packages or Path(r.lock).exists():
        update_lock(r, needs, record)
    key = Key(r, needs)
    note = store.Note(r.lock, folder.name, key.inputs, digests_of_private(needs))
    as_host = replace(r, setup=False, upgrade=False)
    former = store.note_at(key.note(pins_of(as_host, needs)))
    # That note would lead hosts to public packages in the place of the pack's private ones.
    must_replace = former is not None and not set(note.private) <= set(former.private)
    if r.for_pack and any(map(os.environ.get, FOR_PACK_ALONE)) and not must_replace:
        of_pack = replace(note, lock=f"{r.lock}.pack")  # pruning keeps one environment for a lock
        store.write_note(key.note_of_pack(pins_of(as_host, needs)), of_pack)
        return
    store.write_note(key.note(pins_of(as_host, needs)), note)
    if remote_lists(needs):  # a host's key lacks their content, and a copy of the pool has no note
        store.publish(folder, Key(as_host, needs).link(pins_of(as_host, needs)))
    if r.upgrade:  # the pool stays upgraded if its lock is deleted
        store.write_note(key.note(Pins([], current=False)), note)
