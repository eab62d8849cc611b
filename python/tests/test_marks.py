"""The marks by which a host knows which calls have begun."""

import tempfile

from snakepit._lane.marks import Marks


def test_shared_cell_keeps_the_highest_number_that_has_begun():
    with tempfile.TemporaryFile() as file:
        file.truncate(16)
        marks = Marks(file.fileno())
        assert all(map(marks.claim, (7, 3)))
        assert file.read() == bytes(8) + (7).to_bytes(8)


def test_call_whose_mark_is_refused_does_not_begin(tmp_path):
    (tmp_path / "marks").write_bytes(bytes(16))
    with (tmp_path / "marks").open("rb") as file:
        assert not Marks(file.fileno()).claim(1)
