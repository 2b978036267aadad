"""Tests against scripted servers. The end-to-end suite runs the client against real ones."""

import inspect
import json
import logging
import os
import socket
import tempfile
import threading
import unittest
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from unittest import mock
from urllib.parse import parse_qsl, urlsplit

import conclave

logging.disable(logging.WARNING)
DONE, FROZEN = (204, {}, ""), None
HANG_SECONDS = 30  # Only a failing test waits for this long.


def error(status, code):
    return status, {}, json.dumps({"code": code})


def grant(ttl=600, etag='"9"'):
    return 204, {"Conclave-TTL": ttl, "Conclave-Fencing-Token": 7, "ETag": etag}, ""


def redirect(location, status=307):
    return status, {"Location": location}, ""


LOST = error(409, "lock-lost")
CLUSTER_TIME = (409, {}, '{"writeIdTime":1800000000000}')


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        query = dict(parse_qsl(urlsplit(self.path).query))
        self.server.requests.append(SimpleNamespace(**vars(self), query=query, body=body))
        response = self.server.script.pop(0) if self.server.script else DONE
        if response is FROZEN:
            self.rfile.read()
            return
        status, headers, text = response
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(text)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_PUT = do_POST = do_DELETE = do_CONNECT = respond

    def log_message(self, *args):
        pass


class Case(unittest.TestCase):
    def setUp(self):
        self.patch(mock.patch.dict(os.environ, clear=True))  # Removes the settings of a proxy.

    def patch(self, patcher):
        patcher.start()
        self.addCleanup(patcher.stop)

    def serve(self, *script, address=("127.0.0.1", 0)):
        """The server sends these responses in order, and then 204."""
        server = ThreadingHTTPServer(address, Handler)
        server.script, server.requests = list(script), []
        server.handle_error = lambda *_: None  # The client resets connections.
        server.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def client(self, *servers, **options):
        return conclave.Client({"ENDPOINTS": ",".join(server.url for server in servers)}, **options)


def methods(server):
    return " ".join(request.command for request in server.requests)


def connections(server):
    """Numbers the connection of each request."""
    peers = [request.client_address for request in server.requests]
    return [list(dict.fromkeys(peers)).index(peer) for peer in peers]


class Locks(Case):
    @contextmanager
    def lost_lock(self, server, work=lambda lock: None):
        """Calls work with a lock, and runs the block once the lock's thread has ended."""
        client, ended = self.client(server), threading.Event()
        hold = client._hold
        self.patch(mock.patch.object(client, "_hold", lambda *args: (hold(*args), ended.set())))
        with client.lock("a", ttl=600) as lock:
            work(lock)
            self.assertTrue(ended.wait(HANG_SECONDS) and lock.lost.is_set())
            yield lock

    def test_a_free_lock_takes_two_requests_and_names_its_holder(self):
        server = self.serve(grant(), DONE, grant())
        with self.client(server).lock("a b") as lock:
            self.assertEqual((lock.key, lock.token, lock.lost.is_set()), ("a b", 9, False))
        self.assertTrue(lock.lost.is_set())
        self.assertEqual(methods(server), "PUT DELETE")
        self.assertEqual(server.requests[0].body.decode(), f"{socket.gethostname()}:{os.getpid()}")
        with self.client(server).campaign("a b", "me"):
            self.assertEqual(server.requests[2].body, b"me")
        self.assertNotEqual(server.requests[0].query["id"], server.requests[2].query["id"])

    def test_a_write_is_guarded_by_the_name_and_its_revision(self):
        server = self.serve(grant(etag='W/"9"'), CLUSTER_TIME)
        with self.client(server).lock(b"a b") as lock:
            self.assertEqual((lock.key, lock.token, lock.queue_token), (b"a b", 9, 7))
            lock.put("k", "v")
        self.assertEqual(server.requests[2].query["lock"], "a b@9")

    def test_a_grant_without_a_header_is_released(self):
        for header in grant()[1]:
            server = self.serve((204, {k: v for k, v in grant()[1].items() if k != header}, ""))
            with self.assertRaisesRegex(conclave.Error, header), self.client(server).lock("a"):
                self.fail("held")
            self.assertEqual(methods(server), "PUT DELETE")

    def test_a_waiter_keeps_its_id_on_every_server(self):
        first = self.serve(error(423, "lock-held"), error(503, "unavailable"))
        second = self.serve(LOST, grant())
        with self.client(first, second).lock("a"):
            pass
        self.assertEqual((methods(first), methods(second)), ("PUT PUT", "PUT PUT DELETE"))
        self.assertEqual(len({one.query["id"] for one in first.requests + second.requests}), 1)
        self.assertEqual([one.query["wait"] for one in first.requests], ["1", "10"])

    def test_only_a_waiter_whose_login_has_worked_outlasts_a_new_password(self):
        rejected = error(401, "unauthenticated")
        server = self.serve(rejected, error(423, "lock-held"), rejected, grant())
        with tempfile.NamedTemporaryFile("w") as login:
            print("ann:secret", file=login, flush=True)
            client = conclave.Client({"ENDPOINTS": server.url, "LOGIN_FILE": login.name})
            with self.assertRaisesRegex(conclave.Error, "401"):
                client.get("a")
            with client.lock("a"):
                self.assertEqual(methods(server), "GET PUT PUT PUT")

    def test_a_waiter_that_gives_up_leaves_the_queue(self):
        server = self.serve(error(423, "lock-held"))
        with self.assertRaises(TimeoutError), self.client(server).lock("a", timeout=0):
            self.fail("held")
        self.assertEqual(methods(server), "PUT DELETE")
        self.assertNotIn("wait", server.requests[0].query)

    def test_a_grant_that_has_expired_is_requested_again(self):
        server = self.serve(grant(0), grant())
        with self.client(server).lock("a"):
            self.assertEqual(methods(server), "PUT PUT")

    def test_the_lock_is_lost_when_the_granted_ttl_ends(self):
        server = self.serve(grant(2))
        self.patch(mock.patch.object(conclave.Client, "_send", never_renew(conclave.Client._send)))
        with self.client(server).lock("a", ttl=600) as lock:
            self.assertTrue(lock.lost.wait(HANG_SECONDS))

    def test_a_rejected_renewal_releases_the_lock_while_the_block_runs(self):
        server = self.serve(grant(300), grant(300), LOST)
        with self.lost_lock(server) as lock:
            self.assertRaises(conclave.LockLost, lock.put, "k", "v")
            self.assertEqual(methods(server), "PUT POST POST DELETE")
        self.assertEqual(server.requests[1].query["token"], "7")

    def test_a_rejected_write_releases_the_lock_while_the_block_runs(self):
        server = self.serve(grant(), CLUSTER_TIME, LOST)
        with self.lost_lock(server, lambda lock: self.assertRaises(conclave.LockLost, lock.put, "k", "v")):
            self.assertEqual(methods(server), "PUT DELETE PUT DELETE")
            self.assertEqual(server.requests[3].query["id"], server.requests[0].query["id"])

    def test_another_failure_of_a_renewal_releases_the_lock_after_the_block(self):
        for failure in (error(403, "permission-denied"), DONE):  # DONE lacks the TTL.
            server = self.serve(grant(300), failure)
            with self.lost_lock(server):
                self.assertEqual(methods(server), "PUT POST")
            self.assertEqual(methods(server), "PUT POST DELETE")

    def test_a_missing_route_is_an_error(self):
        client = self.client(self.serve(*[error(404, "route-not-found")] * 9))
        with self.assertRaisesRegex(conclave.Error, "404"), client.lock("a"):
            self.fail("held")
        self.assertRaisesRegex(conclave.Error, "404", client.leader, "a")

    def test_a_follower_receives_each_leader_once(self):
        none, same = error(404, "key-not-found"), (304, {}, "")
        server = self.serve(none, none, (200, {"ETag": "1"}, "a"), same, (200, {"ETag": "2"}, ""), none)
        leaders = self.client(server).follow_leader("e")
        self.assertEqual([next(leaders) for _ in range(4)], [None, "a", "", None])
        tags = [request.headers["If-None-Match"] for request in server.requests]
        self.assertEqual(tags, [None, None, None, "1", "1", "2"])
        self.assertEqual(["wait" in one.query for one in server.requests], [False] + [True] * 5)


def never_renew(send):
    """A renewal blocks, as it can in a DNS lookup."""
    return lambda self, method, *args, **options: (
        threading.Event().wait() if method == "POST" else send(self, method, *args, **options)
    )


class Connections(Case):
    def test_connections_are_reused_and_renewals_have_their_own(self):
        server = self.serve(DONE, DONE, error(404, "key-not-found"), DONE, error(429, "too-many-requests"))
        client = self.client(server)
        for _ in range(3):
            client.get("a")
            client.renew("a", "1")
        self.assertEqual(connections(server), [0, 1, 0, 1, 0, 0, 1])

    def test_a_connection_that_the_server_has_closed_is_no_failure(self):
        server = self.serve()
        client = self.client(server, retry_seconds=0)
        client.get("a")
        server.requests[0].connection.shutdown(socket.SHUT_RDWR)
        client.get("a")
        self.assertEqual(connections(server), [0, 1])

    def test_a_forked_process_has_its_own_connections(self):
        server = self.serve()
        client = self.client(server)
        client.get("a")
        with mock.patch("os.getpid", return_value=0):
            client.get("a")
        client.get("a")
        self.assertEqual(connections(server), [0, 1, 0])

    def test_a_failure_moves_requests_to_another_address_of_the_name(self):
        resolve = socket.getaddrinfo

        def look_up(host, *args, **options):
            hosts = ["127.0.0.1", "127.0.0.2"] if host == "gateways.test" else [host]
            return [entry for one in hosts for entry in resolve(one, *args, **options)]

        self.patch(mock.patch("socket.getaddrinfo", look_up))
        for failure in (FROZEN, error(503, "unavailable")):
            first = self.serve(failure)
            second = self.serve(grant(), address=("127.0.0.2", first.server_port))
            client = conclave.Client({"ENDPOINTS": f"http://gateways.test:{first.server_port}"})
            with client.lock("a", ttl=2):
                client.renew("a", "1")
            self.assertEqual((methods(first), methods(second)), ("PUT", "PUT POST DELETE"))
            self.assertEqual(second.requests[0].headers["Host"], f"gateways.test:{first.server_port}")

    def test_the_proxy_variables_apply(self):
        proxy, server = self.serve(DONE, error(403, "")), self.serve()
        os.environ["http_proxy"] = os.environ["https_proxy"] = proxy.url.replace("//", "//a:b%40@")
        self.client(server).get("a")
        secure = conclave.Client({"ENDPOINTS": server.url.replace("http", "https")}, retry_seconds=0)
        self.assertRaisesRegex(conclave.Error, "403", secure.get, "a")
        paths = [f"{server.url}/api/keys?key=a", urlsplit(server.url).netloc]
        self.assertEqual([request.path for request in proxy.requests], paths)
        self.assertEqual({one.headers["Proxy-Authorization"] for one in proxy.requests}, {"Basic YTpiQA=="})
        os.environ["no_proxy"] = "127.0.0.1"
        self.client(server).get("a")
        self.assertEqual(methods(server), "GET")


class Compatibility(Case):
    def test_a_get_follows_redirects_with_its_headers(self):
        target = self.serve(redirect("c?d=e f", 301), (200, {"ETag": "1"}, "v"))
        first = self.serve(redirect(f"{target.url}/a/b"))
        client = conclave.Client({"ENDPOINTS": first.url, "LOGIN": "a:b"})
        self.assertEqual(client.get("k"), (b"v", "1"))
        self.assertEqual([one.path for one in target.requests], ["/a/b", "/a/c?d=e%20f"])
        for one in first.requests + target.requests:
            self.assertEqual(one.headers["Authorization"], "Basic YTpi")
            self.assertEqual(one.headers["User-Agent"], "conclave-python")

    def test_a_login_follows_no_redirect_to_another_host(self):
        target = self.serve((200, {"ETag": "1"}, "v"))
        first = self.serve(*[redirect(target.url.replace("127.0.0.1", "localhost"))] * 2)
        client = conclave.Client({"ENDPOINTS": first.url, "LOGIN": "a:b"})
        self.assertRaisesRegex(conclave.Error, "307", client.get, "k")
        self.assertEqual(target.requests, [])
        self.assertEqual(self.client(first).get("k"), (b"v", "1"))

    def test_a_redirect_may_add_tls_but_not_remove_it(self):
        def target(url, location):
            response = SimpleNamespace(status=302, headers={"Location": location})
            return conclave._redirect_of(response, url, False)

        self.assertIsNone(target("https://a/b", "http://a/b"))
        self.assertEqual(target("http://a/b", "https://a/b"), ("https://a", "/b"))

    def test_a_client_with_tls_files_sends_its_password_only_over_tls(self):
        self.patch(mock.patch.object(conclave._Connections, "load_certificates"))
        for files in ({"CA_FILE": "ca"}, {"CERT_FILE": "cert"}):
            with self.assertRaisesRegex(ValueError, "http://b would receive the password without TLS"):
                conclave.Client({"ENDPOINTS": "https://a, http://b", "LOGIN": "a:b", **files})
            conclave.Client({"ENDPOINTS": "https://a", "LOGIN": "a:b", **files})
            conclave.Client({"ENDPOINTS": "http://a", **files})

    def test_an_endpoint_with_a_password_is_rejected_without_printing_it(self):
        with self.assertRaisesRegex(ValueError, "^ENDPOINTS must not contain credentials; set LOGIN"):
            conclave.Client({"ENDPOINTS": "http://a:hunter2@b"})

    def test_other_redirects_are_errors(self):
        loop = self.serve(*[redirect("/again")] * 20)
        self.assertRaisesRegex(conclave.Error, "307", self.client(loop).get, "k")
        self.assertEqual(len(loop.requests), 11)
        server = self.serve(redirect("/a"), redirect("file:///a"), (307, {}, ""))
        self.assertRaisesRegex(conclave.Error, "307", self.client(server).renew, "k", "1")
        for _ in range(2):
            self.assertRaisesRegex(conclave.Error, "307", self.client(server).get, "k")
        self.assertEqual(methods(server), "POST GET GET")

    def test_the_public_signatures_remain(self):
        released = {
            conclave.Client.get: "key",
            conclave.Client.list: "prefix delimiter=None",
            conclave.Client.put: "key value ttl=None if_match=None create=False lock=None",
            conclave.Client.delete: "key if_match=None lock=None",
            conclave.Client.renew: "key etag",
            conclave.Client.register: "key value ttl=30",
            conclave.Client.lock: "key ttl=30 value='' timeout=None",
            conclave.Lock.__init__: "client key token",
            conclave.Lock.put: "key value ttl=None if_match=None create=False",
            conclave.Lock.delete: "key if_match=None",
            conclave.LockLost.__init__: "status text",
        }
        for function, expected in released.items():
            _, *parameters = inspect.signature(function).parameters.values()
            self.assertEqual(" ".join(str(one.replace(annotation=one.empty)) for one in parameters), expected)
        self.assertEqual(conclave.Response(200, {}, b""), (200, {}, b"", None))
