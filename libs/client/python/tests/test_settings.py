import base64
import pydoc
import ssl
import subprocess
import sys
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from scripted import HELD, MISSING, Serve, Server, error, grant

import conclave
from conclave import Client
from conclave._settings import Settings

REJECTED = error(401, "unauthenticated")


def logins(server: Server) -> list[str | None]:
    headers = [request.headers["Authorization"] for request in server.requests]
    return [header and base64.b64decode(header.split()[1]).decode() for header in headers]


def test_the_blocking_client_is_current() -> None:
    subprocess.run([sys.executable, Path(__file__).parents[1] / "generate_sync.py", "--check"], check=True)


def test_arguments_override_the_environment(serve: Serve, monkeypatch: Any, tmp_path: Path) -> None:
    first, second = serve(MISSING), serve(MISSING, MISSING)
    (tmp_path / "login").write_text("file:secret")
    for name, value in {"ENDPOINTS": first.url, "LOGIN": "a:b", "LOGIN_FILE": tmp_path / "login"}.items():
        monkeypatch.setenv(name, str(value))
    Client().get("k")
    Client(endpoints=[second.url], login="ann:x").get("k")
    Client(endpoints=second.url, login="").get("k")
    assert (logins(first), logins(second)) == (["file:secret"], ["ann:x", None])


def test_no_description_has_the_password(monkeypatch: Any) -> None:
    monkeypatch.setenv("LOGIN", "ann:hunter2")
    client = Client()
    text = pydoc.render_doc(conclave) + pydoc.render_doc(client) + repr(client) + repr(vars(client))
    assert "endpoints" in text
    assert "hunter2" not in text
    assert base64.b64encode(b"ann:hunter2").decode() not in text


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"endpoints": "http://a:hunter2@b"}, "must not contain credentials"),
        ({"endpoints": "127.0.0.1:2379"}, "starts with http://"),
        ({"endpoints": "http://a:port"}, "starts with http://"),
        ({"endpoints": " , "}, "ENDPOINTS is empty"),
        ({"login": "hunter2"}, "LOGIN must be one line, USER:PASSWORD"),
        ({"ca_file": __file__}, "CA_FILE .* has no PEM certificate"),
        ({"cert_file": __file__}, "CERT_FILE .* not a PEM certificate"),
        (
            {"endpoints": "https://a, http://b", "login": "a:hunter2", "ca_file": "ca"},
            "http://b would receive",
        ),
        ({"endpoints": "http://b", "login": "a:hunter2", "cert_file": "cert"}, "http://b would receive"),
    ],
)
def test_a_wrong_setting_fails_at_once(settings: Any, message: str) -> None:
    with pytest.raises(ValueError, match=message) as raised:
        Client(**settings)
    assert "hunter2" not in str(raised.value)


def test_tls_files_permit_a_password_over_tls_and_plain_http_without_one() -> None:
    with mock.patch.object(Settings, "tls"):
        Client(endpoints="https://a", login="a:b", ca_file="ca")
        Client(endpoints="http://a", ca_file="ca")


def test_certificates_are_loaded_again_only_if_a_file_has_changed(tmp_path: Path) -> None:
    (tmp_path / "cert").write_text("old")
    with mock.patch.object(ssl, "create_default_context", lambda cafile: mock.Mock()):
        settings = Settings("https://a", None, None, None, tmp_path / "cert", None)
        first = settings.tls()
        assert settings.tls() is first
        (tmp_path / "cert").write_text("renewed")
        assert settings.tls() is not first


@pytest.mark.parametrize("content", ["ann:sü ß", "ann:sü ß\n", "\ufeffann:sü ß\r\n  \r\n"])
def test_a_login_file_is_read_as_editors_save_it(serve: Serve, tmp_path: Path, content: str) -> None:
    server = serve(MISSING)
    (tmp_path / "login").write_bytes(content.encode())
    Client(endpoints=server.url, login_file=tmp_path / "login").get("k")
    assert logins(server) == ["ann:sü ß"]


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("a:b".encode("utf-16"), "not UTF-8"),
        ("a:b".encode("utf-16-le"), "not UTF-8"),
        (b"a:b\nc:d", "one line"),
        (b"", "USER:PASSWORD"),
        pytest.param(b"a:" + b"b" * 70_000, "larger than", id="large"),
    ],
)
def test_an_invalid_login_file_names_the_cause(tmp_path: Path, content: bytes, message: str) -> None:
    (tmp_path / "login").write_bytes(content)
    with pytest.raises(ValueError, match=f"LOGIN_FILE .*login .*{message}"):
        Client(login_file=tmp_path / "login")


def test_a_rejection_points_out_a_space_after_the_password(serve: Serve) -> None:
    server = serve(REJECTED, REJECTED)
    for login, ending in (("ann:secret ", "ends with white space"), ("ann:secret", "text")):
        with pytest.raises(conclave.Unauthenticated, match=f"{ending}$"):
            Client(endpoints=server.url, login=login).get("k")
    assert logins(server) == ["ann:secret ", "ann:secret"]


def test_only_a_login_that_has_worked_outlasts_a_new_password(serve: Serve, tmp_path: Path) -> None:
    server = serve(REJECTED, HELD, REJECTED, grant())
    (tmp_path / "login").write_text("ann:old")
    client = Client(endpoints=server.url, login_file=tmp_path / "login")
    with pytest.raises(conclave.Unauthenticated):
        client.get("a")
    (tmp_path / "login").write_text("ann:new")
    with client.lock("a"):
        assert logins(server) == ["ann:old", "ann:new", "ann:new", "ann:new"]
