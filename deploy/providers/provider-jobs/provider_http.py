"""Calls to a provider's HTTP API, within a budget for each attempt."""

import http.client
import time
import urllib.error
import urllib.request
from abc import ABC, abstractmethod
from urllib.parse import urlsplit

from provider_job import Busy, Failure, Unavailable, repeat, setting


class Refused(Failure):
    """An error that repeating the call does not cure."""

    def __init__(self, message: str, code: str) -> None:
        super().__init__(message)
        self.code = code


class NoRedirects(urllib.request.HTTPRedirectHandler):
    """urllib would send the credentials along, and turn a POST into a GET."""

    def redirect_request(self, *_: object) -> None:
        return None


class API(ABC):
    name: str
    # The most calls of one attempt. Multiplied by the override file's `rate_limit`, it is within the provider's limit.
    budget: int | None = None
    seconds_between_calls = 0.0
    # The least pause in seconds after each error code, or HTTP status, that is worth waiting out.
    busy_seconds: dict[str | int, float]
    # The remedies for error codes and HTTP statuses.
    remedies: dict[str | int, str] = {}

    def __init__(self) -> None:
        self.url = setting("INGRESS_API_URL").rstrip("/")
        if urlsplit(self.url).scheme not in ("http", "https"):
            raise Failure("INGRESS_API_URL must start with https:// or http://")
        self.calls = 0
        self.next_call = 0.0

    @abstractmethod
    def headers(self, method: str, url: str, body: bytes | None) -> dict[str, str]:
        """The credentials and the content type."""

    @abstractmethod
    def read_error(self, body: bytes) -> tuple[str, str]:
        """The code and the message of an error response."""

    def call(self, path: str, body: bytes | None = None, timeout_seconds: float = 10) -> bytes:
        """A GET, or with a body a POST. It is repeated while the provider is busy."""
        return repeat(lambda: self.call_once(path, body, timeout_seconds))

    def call_once(self, path: str, body: bytes | None, timeout_seconds: float) -> bytes:
        if self.calls == self.budget:
            raise Failure(f"{self.name}: not done after {self.calls} calls, the limit for one attempt")
        self.calls += 1
        time.sleep(max(0, self.next_call - time.monotonic()))
        method, url = "GET" if body is None else "POST", self.url + path
        headers = {"User-Agent": "tercet", **self.headers(method, url, body)}
        request = urllib.request.Request(url, body, headers, method=method)
        place = f"{self.name}: {method} {path.partition('?')[0]}"
        try:
            try:
                with urllib.request.build_opener(NoRedirects).open(request, timeout=timeout_seconds) as response:
                    return bytes(response.read())
            except urllib.error.HTTPError as error:
                raise self.classify(place, error) from error
        except (OSError, http.client.HTTPException) as error:
            raise Unavailable(f"{place}: {getattr(error, 'reason', error)}") from error
        finally:
            self.next_call = time.monotonic() + self.seconds_between_calls

    def classify(self, place: str, response: urllib.error.HTTPError) -> Failure:
        status = response.code
        try:
            code, message = self.read_error(response.read())
        except (LookupError, TypeError, ValueError):
            # A proxy's page, or none.
            code, message = "", response.reason
        text = f"{place}: {status} {code} ({message})"
        retry_after = response.headers.get("Retry-After", "")
        if retry_after.isdecimal() and status in (429, 503):
            return Busy(text, int(retry_after))
        if (seconds := self.busy_seconds.get(code, self.busy_seconds.get(status))) is not None:
            return Busy(text, seconds)
        if status >= 500 or status == 408:
            return Unavailable(text)
        remedy = self.remedies.get(code, self.remedies.get(status))
        return Refused(f"{text}; {remedy}" if remedy else text, code)
