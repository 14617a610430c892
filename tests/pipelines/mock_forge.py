#!/usr/bin/env python3
"""mock_forge.py github|gitlab: the commit statuses of that forge at 127.0.0.1:3000, as its documentation describes them.

The token of a call is the name of its author. Each accepted status is also a line on standard output.
"""

import json
import re
import sys
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qs, urlsplit

IS_GITLAB = sys.argv[1] == "gitlab"
REPOSITORY = "/api/projects/ops%2Fsite" if IS_GITLAB else "/api/repos/ops/site"
STATES = (
    {"pending", "running", "success", "failed", "canceled"} if IS_GITLAB else {"pending", "success", "failure", "error"}
)
LISTS = defaultdict(list)


def refusal(commit, author, body):
    if body.get("state") not in STATES or len(body.get("description", "")) > 140:
        return 422
    own = [it for it in LISTS[commit, "statuses"] if it.get("name") == body.get("name") and it["by"] == author]
    # GitLab has no transition from pending to pending.
    if IS_GITLAB and own and own[-1]["status"] == body["state"] == "pending":
        return 400
    return None


def status_of(author, body):
    common = {"by": author, "description": body.get("description")}
    if IS_GITLAB:
        return common | {"name": body["name"], "status": body["state"], "author": {"username": author}}
    return common | {"context": body["context"], "state": body["state"], "creator": {"login": author}}


class Forge(BaseHTTPRequestHandler):
    def answer(self, code, value=None):
        text = json.dumps(value).encode()
        self.send_response(code)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def author(self):
        return self.headers.get("Authorization", "").removeprefix("Bearer ")

    def do_GET(self):
        url = urlsplit(self.path)
        commits = "/repository/commits" if IS_GITLAB else "/commits"
        found = re.fullmatch(f"{REPOSITORY}{commits}/(\\w+)/(statuses|check-runs)", url.path)
        if "User-Agent" not in self.headers:
            return self.answer(403)
        if url.path == "/api/user":
            return self.answer(200, {"username" if IS_GITLAB else "login": self.author()})
        if not found:
            return self.answer(404)
        query = {name: values[0] for name, values in parse_qs(url.query).items()}
        size = min(int(query.get("per_page", 20)), 100)
        start = size * (int(query.get("page", 1)) - 1)
        page = LISTS[found[1], found[2]][::-1][start : start + size]
        return self.answer(200, {"check_runs": page} if found[2] == "check-runs" else page)

    def do_POST(self):
        found = re.fullmatch(f"{REPOSITORY}/(statuses|check-runs)/(\\w+)", self.path)
        if not found:
            return self.answer(404)
        kind, commit = found.groups()
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if kind == "statuses":
            if code := refusal(commit, self.author(), body):
                print(commit, self.author(), "REFUSED", flush=True)
                return self.answer(code)
            print(commit, self.author(), body["state"], body.get("description", ""), flush=True)
            body = status_of(self.author(), body)
        entries = LISTS[commit, kind]
        entries.append(body | {"id": len(entries) + 1})
        return self.answer(201, entries[-1])


HTTPServer(("127.0.0.1", 3000), Forge).serve_forever()
