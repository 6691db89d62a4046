"""The JSON body of an HTTP error."""

_OPENAI_TYPES = {401: "authentication_error", 403: "permission_error", 429: "rate_limit_error"}


def describe_error(path: str, status: int, reason: str) -> dict[str, object]:
    """`detail`, and below /v1 also the `error` object that OpenAI's clients read.

    >>> describe_error("/ask", 401, "a bearer token is needed")
    {'detail': 'a bearer token is needed'}
    """
    if path != "/v1" and not path.startswith("/v1/"):
        return {"detail": reason}
    kind = "server_error" if status >= 500 else _OPENAI_TYPES.get(status, "invalid_request_error")
    code = "invalid_api_key" if status == 401 else None
    return {"detail": reason, "error": {"message": reason, "type": kind, "param": None, "code": code}}
