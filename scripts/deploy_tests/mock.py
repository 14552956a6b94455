"""A JSON server for the stand-ins of AWX and Cruise Control."""

import json
import threading
import unittest
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit


@dataclass
class Request:
    method: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]
    body: bytes


@dataclass
class Reply:
    status: int
    body: object = None
    headers: dict[str, str] = field(default_factory=dict)


class Mock:
    def __init__(self, case: unittest.TestCase) -> None:
        mock = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                url = urlsplit(self.path)
                headers = {name.lower(): value for name, value in self.headers.items()}
                body = self.rfile.read(int(headers.get("content-length", 0)))
                reply = mock.answer(Request(self.command, url.path, dict(parse_qsl(url.query)), headers, body))
                if reply is not None:
                    self.send_response(reply.status)
                    for name, value in reply.headers.items():
                        self.send_header(name, value)
                    self.end_headers()
                    self.wfile.write(json.dumps(reply.body).encode())

            do_POST = do_GET

            def log_request(self, code: int | str = "", size: int | str = "") -> None:
                pass

        server = HTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        case.addCleanup(server.server_close)
        case.addCleanup(server.shutdown)

    def answer(self, request: Request) -> Reply | None:
        """Returns the response, or None to close the connection without one."""
        raise NotImplementedError
