"""An image file with several frames, each of which needs a conversion, such as a GIF."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from PIL import Image
from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Callable


class Animation(Image.Image):
    """Shows a file's current frame converted. Pillow's own conversions keep only that frame."""

    def __init__(self, file: Any, convert: Callable[[Any], Any]) -> None:
        super().__init__()
        self._file, self._convert = file, convert
        self._show()
        self.format, self.is_animated, self.n_frames = file.format, True, file.n_frames

    @override
    def seek(self, frame: int) -> None:
        if frame != self.tell():  # else the tool's changes stay, as in Pillow's own classes
            self._file.seek(frame)
            self._show()

    def _show(self) -> None:
        vars(self).update(vars(self._convert(self._file).copy()))

    @override
    def tell(self) -> int:
        return int(self._file.tell())

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return Image.Image.copy, (self.copy(),)
