"""An adapter that keeps its sessions by hooks alone."""

from snakepit import Adapter, Context, Session, tool


class Carts(Adapter):
    def setup(self) -> None:
        self.carts: dict[str, list[str]] = {}

    def on_session_save(self, session: Session) -> bytes:
        cart = self.carts.get(session.id, [])
        if "glass" in cart:
            raise ValueError("glass breaks")
        return " ".join(cart).encode()

    def on_session_restore(self, session: Session, saved: bytes | None) -> None:
        self.carts[session.id] = (saved or b"").decode().split()

    @tool
    def add(self, ctx: Context, item: str) -> list[str]:
        cart = self.carts.setdefault(ctx.session.id, [])
        cart.append(item)
        return cart
