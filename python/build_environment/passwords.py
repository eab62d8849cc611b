"""Keeps the credentials in URLs out of messages and keys."""

import re

# The second branch takes a password with a slash in it, which a port's number isn't.
USER = re.compile(r"(?<=://)(?:[^/\s\"']*|[^/\s:\"'\[]+:(?!\d+/)[^\s\"']*?)@")
# uv cuts a URL at a # in its password, and so no @ follows.
CUT = re.compile(r"(?<=://)[^/\s:\"'\[@]+:(?!\d*(?:[/?#\s\"'`),:;.]|$))[^\s/@\"'`]+(?![^\s\"'`])")
QUERY = re.compile(r"(/[^\s?\"']*)\?[^\s\"'`)#]+")


def masked(text: str) -> str:
    """Hides the user, the password and the query of each URL in a text."""
    return QUERY.sub(r"\1?****", CUT.sub("****", USER.sub("****@", text)))


def anonymous(text: str) -> str:
    """Removes the user and the password from each URL in a text."""
    return USER.sub("", text)


def hosts_only(text: str) -> str:
    """Cuts each URL in a text down to its host's name."""
    text = re.sub(r"://(?:\S*@)?(?:([\w.-]+(?::\d+)?)(?=/))?\S*", r"://\1/...", text)
    return re.sub(r"(?<=url: )/\S*", "/...", text)  # pip names a URL's path by itself too
