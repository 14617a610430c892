"""Keep-alive HTTP/1.1 over a Unix socket. Beside a fast daemon, http.client would cost too much."""

import json
import socket
from typing import Any, BinaryIO


class Conn:
    def __init__(self, path: str, timeout: float = 60) -> None:
        self.path, self.timeout = path, timeout
        self.socket: socket.socket | None = None

    def close(self) -> None:
        if self.socket:
            self.reader.close()
            self.socket.close()
        self.socket = None

    def req(self, method: str, url: str, body: object = None) -> tuple[int, Any]:
        """The status, with the metadata or the error. The status of a failed connection is 0."""
        data = b"" if body is None else json.dumps(body).encode()
        head = f"{method} {url} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(data)}\r\n\r\n".encode()
        try:
            if self.socket is None:
                self.socket = socket.socket(socket.AF_UNIX)
                self.reader = self.socket.makefile("rb")
                self.socket.settimeout(self.timeout)
                self.socket.connect(self.path)
            self.socket.sendall(head + data)
            status, headers, raw = read_response(self.reader)
        except OSError as error:
            self.close()
            return 0, f"{type(error).__name__}: {error}"
        if headers.get(b"connection") == b"close":
            self.close()
        try:
            return status, json.loads(raw).get("metadata" if status < 400 else "error")
        except ValueError:
            return status, raw[:200].decode(errors="replace")

    def ask(self, method: str, url: str, body: object = None) -> Any:
        """The metadata of a request that must succeed."""
        status, answer = self.req(method, url, body)
        if not 200 <= status < 300:
            raise ConnectionError(f"{method} {url}: {status} {answer}")
        return answer


def read_response(reader: BinaryIO) -> tuple[int, dict[bytes, bytes], bytes]:
    def line() -> bytes:
        if not (text := reader.readline()).endswith(b"\n"):
            raise ConnectionError("closed by peer")
        return text[:-2].lower()

    def exactly(size: int) -> bytes:
        if len(data := reader.read(size)) < size:
            raise ConnectionError("closed by peer")
        return data

    status, headers = int(line()[9:12]), dict(header.split(b": ", 1) for header in iter(line, b""))
    if headers.get(b"transfer-encoding") != b"chunked":
        return status, headers, exactly(int(headers.get(b"content-length", 0)))
    return status, headers, b"".join(iter(lambda: exactly(int(line(), 16) + 2)[:-2], b""))
