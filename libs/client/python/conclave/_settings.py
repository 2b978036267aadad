"""The endpoints and credentials of a client. No message or repr contains a password."""

import base64
import os
import re
import ssl
from urllib.parse import urlsplit
from urllib.request import getproxies, proxy_bypass

import httpx2

File = str | os.PathLike[str]

_LOGIN_BYTES_MAX = 64 * 1024


class Settings:
    """Each argument that is None comes from the environment."""

    def __init__(
        self,
        endpoints: str | list[str] | tuple[str, ...] | None,
        login: str | None,
        login_file: File | None,
        ca_file: File | None,
        cert_file: File | None,
        key_file: File | None,
    ) -> None:
        if endpoints is None:
            endpoints = os.environ.get("ENDPOINTS", "http://127.0.0.1:2379")
        urls = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        self.endpoints = [_endpoint(url.strip()) for url in urls if url.strip()]
        if not self.endpoints:
            raise ValueError("ENDPOINTS is empty; list at least one URL, such as http://127.0.0.1:2379")

        # An argument replaces both variables of its pair. Otherwise LOGIN_FILE would override `login`,
        # and KEY_FILE would be combined with another certificate.
        if login is None and login_file is None:
            login, login_file = os.environ.get("LOGIN"), os.environ.get("LOGIN_FILE")
        if cert_file is None:
            cert_file = os.environ.get("CERT_FILE")
            key_file = os.environ.get("KEY_FILE") if key_file is None else key_file
        self.login_file = login_file or None
        self._authorization = _basic(login, "LOGIN") if login and not login_file else None
        self._ca_file = (os.environ.get("CA_FILE") if ca_file is None else ca_file) or None
        self._cert_file, self._key_file = cert_file or None, key_file or None
        self._tls: tuple[object, ssl.SSLContext] | None = None

        has_login = self.authorization() is not None
        if self._ca_file or self._cert_file:
            for url in self.endpoints:
                if has_login and urlsplit(url).scheme != "https":
                    raise ValueError(
                        f"{url} would receive the password without TLS; use an https URL in ENDPOINTS, "
                        "or unset CA_FILE and CERT_FILE"
                    )
            self.tls()

    def authorization(self) -> str | None:
        """Returns the header's value. It reads LOGIN_FILE each time, so that the password can be rotated."""
        if not self.login_file:
            return self._authorization
        source = f"LOGIN_FILE {self.login_file}"
        with open(self.login_file, "rb") as file:
            content = file.read(_LOGIN_BYTES_MAX + 1)
        if len(content) > _LOGIN_BYTES_MAX:
            raise ValueError(f"{source} is larger than {_LOGIN_BYTES_MAX} bytes")
        try:
            login = content.decode("utf-8-sig")
        except UnicodeDecodeError:
            login = None  # The exception has the file's content, so it must not become a context.
        if login is None or "\0" in login:
            raise ValueError(f"{source} is not UTF-8 text; save it as UTF-8")
        return _basic("\n".join(line for line in re.split(r"[\r\n]", login) if line.strip()), source)

    def tls(self) -> ssl.SSLContext:
        """Loads the certificates again if a file has changed, or after a fork. gevent patches `ssl` after
        gunicorn has forked, and an earlier context would block all greenlets."""
        files = [os.stat(file) for file in (self._ca_file, self._cert_file, self._key_file) if file]
        version = (os.getpid(), [(file.st_ino, file.st_mtime_ns, file.st_size) for file in files])
        if self._tls is None or self._tls[0] != version:
            try:
                context = ssl.create_default_context(cafile=self._ca_file)
            except ssl.SSLError as error:
                raise ValueError(f"CA_FILE {self._ca_file} has no PEM certificate: {error}") from None
            try:
                if self._cert_file:
                    context.load_cert_chain(self._cert_file, self._key_file)
            except ssl.SSLError as error:
                raise ValueError(
                    f"CERT_FILE {self._cert_file} and KEY_FILE {self._key_file} are not a PEM certificate "
                    f"and its key: {error}"
                ) from None
            self._tls = (version, context)
        return self._tls[1]


def login_hint(authorization: str | None) -> str:
    """A space can be part of a password, so it is not removed. It is invisible in an editor, however."""
    login = base64.b64decode((authorization or "").removeprefix("Basic "))
    return "; the login begins or ends with white space" if login != login.strip() else ""


def proxy_of(url: httpx2.URL) -> httpx2.Proxy | None:
    """Applies http_proxy, https_proxy and no_proxy."""
    setting = getproxies().get(url.scheme)
    if not setting or proxy_bypass(url.netloc.decode()):
        return None
    try:
        return httpx2.Proxy(setting if "://" in setting else f"http://{setting}")
    except (ValueError, httpx2.InvalidURL):
        raise ValueError(f"{url.scheme}_proxy is not the URL of an HTTP proxy") from None


def _endpoint(text: str) -> str:
    if "@" in text:
        raise ValueError("ENDPOINTS must not contain credentials; set LOGIN instead")
    try:
        url = httpx2.URL(text)
        is_valid = url.scheme in ("http", "https") and url.host and (url.port or 0) < 2**16 and not url.query
    except httpx2.InvalidURL:
        is_valid = False
    if not is_valid:
        raise ValueError(f"an endpoint must be a URL that starts with http:// or https://, got {text!r}")
    return text.rstrip("/")


def _basic(login: str, source: str) -> str:
    if ":" not in login or "\n" in login or "\r" in login:
        raise ValueError(f"{source} must be one line, USER:PASSWORD")
    return f"Basic {base64.b64encode(login.encode()).decode()}"
