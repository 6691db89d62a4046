"""Decides which key a hosted model gets. Every request to an endpoint takes its headers from here.

OPENAI_API_KEY is set in many shells for other programs, so it goes only to the server that it belongs to: the one in
OPENAI_BASE_URL, or else OpenAI's, over https. Any other server, also on this machine, gets a key only if key_variable
names one.
"""

import os
from urllib.parse import urlsplit

from conf.schema.endpoint import EndpointConfig
from conf.web.address import is_loopback
from rewards.hosted.endpoint import EndpointRefused

OPENAI_KEY, OPENAI_URL = "OPENAI_API_KEY", "OPENAI_BASE_URL"
_OPENAI_HOST = "api.openai.com"
_ACCOUNT = {"OpenAI-Organization": "OPENAI_ORG_ID", "OpenAI-Project": "OPENAI_PROJECT_ID"}
"""The headers that name the account of OPENAI_API_KEY, with their variables."""


def owns_openai_key(url: str) -> bool:
    """Whether OPENAI_API_KEY belongs to the server at `url`."""
    origin = _origin(url)
    if origin is None:
        return False
    if declared := os.environ.get(OPENAI_URL, "").strip():
        return origin == _origin(declared)
    scheme, host, port = origin
    return (scheme, port) == ("https", 443) and f".{host}".endswith(f".{_OPENAI_HOST}")  # regions have subdomains


def _origin(url: str) -> tuple[str, str, int] | None:
    import httpx  # the library that connects also says what the host is

    try:
        parts = httpx.URL(url)
        return parts.scheme, parts.host, parts.port or (443 if parts.scheme == "https" else 80)
    except (httpx.InvalidURL, ValueError):
        return None


def choose_variable(url: str, named: str | None) -> str | None:
    """The environment variable whose key goes to `url`; None if none does. `named` is the setting key_variable."""
    return named or (OPENAI_KEY if owns_openai_key(url) else None)


def read_key(config: EndpointConfig) -> str | None:
    """The key for this server; None if it gets none. Raises EndpointRefused.

    Messages only name the variable if it exists, because a user may have written the key in its place.
    """
    variable = choose_variable(config.api or "", config.key_variable)
    key = _read_header(variable) if variable else ""
    # The saved settings of earlier releases name OPENAI_API_KEY also for a server that needs no key.
    if not key and config.key_variable not in (None, OPENAI_KEY):
        raise EndpointRefused(
            "key_variable names an environment variable that is not set: export it with the key, or leave "
            "key_variable out for a server that asks for none"
        )
    return key or None


def _read_header(variable: str) -> str:
    value = os.environ.get(variable, "").strip()
    if not value.isascii() or not value.isprintable() or " " in value:
        raise EndpointRefused(f"the key in {variable} holds characters that no header can carry")
    return value


def key_headers(config: EndpointConfig) -> dict[str, str]:
    """The headers with the key and its account. Raises EndpointRefused."""
    key = read_key(config)
    headers = {"Authorization": f"Bearer {key}"} if key else {}
    if owns_openai_key(config.api or ""):
        headers |= {name: value for name, variable in _ACCOUNT.items() if (value := _read_header(variable))}
    return headers


def warn_of_plain_http(config: EndpointConfig) -> str | None:
    """A warning if a key would cross the network unencrypted."""
    url = config.api or ""
    if url.startswith("http://") and not is_loopback(url) and read_key(config):
        return f"the key goes to {urlsplit(url).netloc} unencrypted: use https, unless you trust that network"
    return None


def describe_denial(config: EndpointConfig) -> str:
    """What status 401 or 403 means, as words that follow the server's address."""
    variable = choose_variable(config.api or "", config.key_variable)
    if variable is None:
        return (
            f"asks for a key, and {OPENAI_KEY} goes only to its own host: set key_variable=VARIABLE beside the "
            f"address, or export {OPENAI_URL}={config.api} if {OPENAI_KEY} is this server's"
        )
    if read_key(config) is None:
        return f"asks for a key: export it as {variable}"
    return f"refused the key in the environment variable {variable}"
