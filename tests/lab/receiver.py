#!/usr/bin/env python3
"""Receives webhooks, and writes a line for each message: its type, its object, and its state or whether it was planned."""

import json
from http.server import BaseHTTPRequestHandler, HTTPServer


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        message = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if data := message.get("data"):
            print(self.path, message["type"], data.get("object"), data.get("state", data.get("planned")), flush=True)
        else:
            print(self.path, message["text"], flush=True)
        self.send_response(204)
        self.end_headers()


if __name__ == "__main__":
    HTTPServer(("10.87.0.254", 9001), Receiver).serve_forever()
