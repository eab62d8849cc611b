"""Says which variables of pip and uv count for a key, and which an installer doesn't get."""

import os
import re

Changes = dict[str, str | None]  # None removes a variable

# The knob python chooses the interpreter. `uv sync` deletes an environment of another kind.
FOR_UV: Changes = {
    "UV_PYTHON_PREFERENCE": "system",
    "UV_MANAGED_PYTHON": None,
    "UV_NO_MANAGED_PYTHON": None,
    "UV_PYTHON_DOWNLOADS": "never",
    # A link would share its mode and any damage with uv's cache, which other users can't read.
    "UV_LINK_MODE": "copy",
    # pip compiles by itself. A worker that can't write there would compile at each start.
    "UV_COMPILE_BYTECODE": os.environ.get("UV_COMPILE_BYTECODE") or "1",
    "UV_NO_INSTALLER_METADATA": None,  # only direct_url.json tells a path from an index
}
# These would keep uv from resolving in the mirror, or from installing what it resolves.
FOR_UV_SYNC: Changes = dict.fromkeys(
    [f"UV_{name}" for name in ("LOCKED", "FROZEN", "NO_SYNC", "ISOLATED", "NO_PROJECT")]
    + [f"UV_{w}_INSTALL_{k}" for w in ("NO", "ONLY") for k in ("PROJECT", "WORKSPACE", "LOCAL")]
)
# Only `uv sync` of a project has groups to choose from. Other commands refuse or misread these.
WITHOUT_GROUPS: Changes = dict.fromkeys(
    ("UV_DEV", "UV_NO_DEV", "UV_NO_GROUP", "UV_NO_DEFAULT_GROUPS")
)
# The pool's hosts don't follow what these choose for a pack.
FOR_PACK_ALONE = (*WITHOUT_GROUPS, "UV_NO_EDITABLE")
# These would have pip install into another place, or nowhere.
FOR_PIP: Changes = {"PIP_USER": "0", "PIP_DRY_RUN": "0"}
FOR_PIP |= dict.fromkeys(("PIP_TARGET", "PIP_PREFIX", "PIP_ROOT", "PIP_PYTHON"))

# The options that are known not to decide what is installed.
INDIFFERENT = re.compile(
    # Credentials and the way to an index.
    r"(.*-)?(token|password|username|secret|key|auth|credentials|keyring|certs?|tls)(-.*)?"
    r"|proxy|trusted-host|insecure-host|offline|no-input|http-.*|.*timeout|.*retries"
    # Caches, speed and output.
    r"|(.*-)?cache(-.*)?|concurrent-.*|(no-)?compile(-bytecode)?|stack-size|no-clean"
    r"|(.*-)?(progress|color|log|warn|warning|version-check)(-.*)?|quiet|verbose|debug|no-wrap"
    r"|hide-build-output|show-resolution|root-user-action|exists-action|yes"
    # Other interpreters and environments, other commands, and the installer's own installation.
    r"|python(-.*)?|system-python|break-system-packages|require-(virtualenv|venv)"
    r"|project-environment|(venv|tool|publish|init|run|internal|installer)-.*|(no-)?env-file"
    r"|install-dir|unmanaged-install|no-modify-path|download-url|custom-compile-command|version"
    # The options in files of configuration count one by one.
    r"|config-file|no-config"
    # The prefix UV_ is libuv's too.
    r"|threadpool-size|use-io-uring"
)


def counts(prefix: str, option: str) -> bool:
    """Tells whether the variable for an option can decide what is installed."""
    name = prefix + option.upper().replace("-", "_")
    return name not in FOR_UV | FOR_UV_SYNC | FOR_PIP and not INDIFFERENT.fullmatch(option)


def is_on(value: object) -> bool:
    """Reads a switch as pip and uv do."""
    return str(value).lower() in ("1", "true", "yes", "on", "y", "t")


def leave_out_dev() -> bool:
    """Tells whether `uv sync` would leave out a project's group dev."""
    if is_on(os.environ.get("UV_NO_DEV")) or "dev" in os.environ.get("UV_NO_GROUP", "").split():
        return True
    return is_on(os.environ.get("UV_NO_DEFAULT_GROUPS")) and not is_on(os.environ.get("UV_DEV"))
