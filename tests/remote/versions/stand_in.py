"""stand_in.py VERSION SOCKET BACKEND: makes a real LXD 5.0 answer as a later LXD does, where Seedbed can tell them apart.

Each rule names the function of LXD's source that it follows, at the tags lxd-5.21.7 and lxd-6.9. The version 6.99 stands for a
future release: it is 6.9 with keys and fields that nobody knows yet. Everything without a rule is the answer of the real server.

Two files beside the socket steer it. SOCKET.refuse has the ends of paths whose lists fail. If SOCKET.crt exists, it also listens on
127.0.0.1:8444 with TLS, where it trusts all clients once one of them has presented a token.
"""

import base64
import http.client
import http.server
import json
import re
import socket
import socketserver
import ssl
import sys
import threading
import uuid
from pathlib import Path
from urllib.parse import urlsplit

VERSION, SOCKET, BACKEND = sys.argv[1:]
IS_6, IS_FUTURE = VERSION.startswith("6."), VERSION == "6.99"
# `APIExtensions` in shared/version/api.go.
EXTENSIONS = Path(__file__).with_name(f"extensions-{'6.9' if IS_6 else VERSION}.txt").read_text().split()

# Keys that LXD 5.0 refuses. It stores them for the stand-in under this prefix.
PREFIX = "user.stand-in."
LATER_FEATURES = ["features.storage.buckets", "features.networks.zones"]
LATER_KEYS = [
    *LATER_FEATURES,  # `projectValidateConfig`
    "security.protection.start",  # `InstanceConfigKeysAny` in lxd/instance/instancetype
    *([] if IS_6 else ["core.storage_buckets_address"]),  # `ConfigSchema` in lxd/node
    *([] if IS_6 else ["instances.placement.scriptlet"]),  # `ConfigSchema` in lxd/cluster/config
    *(["future.key"] if IS_FUTURE else []),
]
UUID = "5eedbed0-0000-4000-8000-000000000000"
VOLUME = r"storage-pools/[^/]+/volumes/custom/[^/]+"

# The writes that answer with an operation in LXD 6.9, and did not in 5.0.
OPERATIONS = [
    ("PUT", r"profiles/[^/]+"),  # `profilePut`
    ("DELETE", r"projects/[^/]+"),  # `projectDelete`
    # `storagePoolsPost`, `storagePoolPut`, `storagePoolDelete`, `doVolumeCreateOrCopy`, `storagePoolVolumePut`,
    # `storagePoolVolumeTypePostRename`, `storagePoolVolumeDelete`
    ("POST|PUT|DELETE", r"storage-pools.*"),
    # `networksPost`, `networkPost`, `networkPut`, `networkDelete`, and their namesakes for forwards, ACLs, zones and records
    ("POST|PUT|DELETE", r"(networks|network-acls|network-zones).*"),
]
operations, enrolled = {}, threading.Event()


def done(metadata):
    return 200, {"type": "sync", "status": "Success", "status_code": 200, "metadata": metadata}


def refused(code, message):
    return code, {"type": "error", "error_code": code, "error": message, "metadata": None}


def forward(method, target, body, headers):
    connection = http.client.HTTPConnection("lxd")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect(BACKEND)
    connection.request(method, target, None if body is None else json.dumps(body), headers)
    response = connection.getresponse()
    answer = response.status, json.load(response), response.getheader("ETag")
    connection.close()
    return answer


def renamed(value, names):
    if isinstance(value, dict):
        return {names.get(name, name): renamed(inner, names) for name, inner in value.items()}
    return [renamed(inner, names) for inner in value] if isinstance(value, list) else value


def has_uuid(path):
    """`doAPI10Update` of LXD 6 and `UpdateCustomVolume` of 5.21 refuse a PUT that does not repeat `volatile.uuid`."""
    return path == "" if IS_6 else re.fullmatch(VOLUME, path)


def before(method, path, body):
    """Answers a request that does not reach the real server, or adapts its body."""
    if method == "GET" and path.endswith("/buckets"):
        # `storagePoolBucketsGet`: since 6.8, `Info()` of no local driver has `Buckets`.
        return refused(400, "the driver of this pool has no buckets") if IS_6 else done([])
    ends = Path(f"{SOCKET}.refuse")
    if method == "GET" and ends.exists() and path.endswith(tuple(ends.read_text().split())):
        return refused(500, "the list is out of order")
    if match := re.fullmatch(r"operations/([^/]+)/wait", path):
        return operations.get(match[1])
    if method == "PUT" and has_uuid(path) and body["config"].pop("volatile.uuid", None) != UUID:
        return refused(400, "volatile.uuid cannot be changed")
    if method == "PUT" and IS_FUTURE and re.fullmatch(r"network-acls/[^/]+", path):
        # A PUT replaces the whole object, so a field that it leaves out is lost.
        kept = [rule.pop("future_field", None) for rule in body["ingress"] if rule.get("description") == "future"]
        if not all([body.pop("future_field", None), *kept]):
            return refused(400, "future_field would be lost")
    if (method, path) == ("POST", "projects"):
        # `projectsPost`, with `ProjectFeatures` in lxd/db/cluster.
        body.setdefault("config", {}).setdefault("features.storage.buckets", "true")
    return None


def complete(path, item):
    """Adds to an object what the later version has."""
    if has_uuid(path):
        item["config"]["volatile.uuid"] = UUID
    if path == "":  # `api10Get`
        item["api_extensions"], item["environment"]["server_version"] = EXTENSIONS, VERSION
    if path == "projects/default":  # `EnsureSchema` in lxd/db/cluster
        item["config"].update(dict.fromkeys(LATER_FEATURES, "true"))
    if IS_FUTURE and path.startswith("network-acls/"):
        for holder in [item, *(rule for rule in item["ingress"] if rule.get("description") == "future")]:
            holder["future_field"] = "set"


def after(method, path, status, envelope):
    """Adapts the answer of the real server."""
    content = envelope.get("metadata")
    if method == "GET" and status == 200:
        if isinstance(content, dict):
            complete(path, content)
        for item in content if isinstance(content, list) else []:
            if isinstance(item, dict):
                complete(f"{path}/{item.get('name')}", item)
        if path.endswith("/wait") and content["err"]:
            return failed_wait(content["err"])
    is_operation = any(re.fullmatch(verbs, method) and re.fullmatch(paths, path) for verbs, paths in OPERATIONS)
    # These functions find the object and compare its ETag before they start the operation.
    if IS_6 and is_operation and status not in (202, 404, 412):
        number, is_done = str(uuid.uuid4()), status < 300
        operations[number] = done({"id": number, "status_code": 200}) if is_done else failed_wait(envelope["error"])
        running = {"id": number, "status": "Running", "status_code": 103}
        return 202, {"type": "async", "status_code": 100, "operation": f"/1.0/operations/{number}", "metadata": running}
    return status, envelope


def failed_wait(message):
    """`operationWaitGet` sends the status 200 before it waits, and then a failure as an error envelope."""
    return 200, refused(500, message)[1]


def untrusted(method, path, body):
    if (method, path) == ("GET", ""):  # `api10Get`
        return done({"api_extensions": EXTENSIONS, "api_version": "1.0", "auth": "untrusted"})
    if method != "POST" or path not in ("certificates", "auth/identities/tls") or not body.get("trust_token"):
        return refused(403, "not authorized")
    is_of_identity = bool(json.loads(base64.b64decode(body["trust_token"])).get("type"))
    if path == "certificates" and is_of_identity:  # `certificateTokenValid`
        return refused(400, "this is the token of an identity")
    if path != "certificates" and (not is_of_identity or len(body) > 1):  # `createIdentityTLSUntrusted`
        return refused(403, "only the token of an identity may be sent")
    enrolled.set()
    return done(None)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self):
        method, path = self.command, urlsplit(self.path).path.removeprefix("/1.0").strip("/")
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
        if isinstance(self.connection, ssl.SSLSocket) and not enrolled.is_set():
            return *untrusted(method, path, body), None
        if "Upgrade" in self.headers:
            return *refused(501, "the stand-in has no websockets"), None
        if own := before(method, path, body):
            return *own, None
        if path == "projects/default" and body:
            body["config"] = {name: value for name, value in body["config"].items() if name not in LATER_FEATURES}
        body = renamed(body, {name: PREFIX + name for name in LATER_KEYS})
        headers = {name: self.headers[name] for name in ["If-Match"] if name in self.headers}
        status, envelope, etag = forward(method, self.path, body, headers)
        return *after(method, path, status, renamed(envelope, {PREFIX + name: name for name in LATER_KEYS})), etag

    def do_GET(self):
        status, envelope, etag = self.answer()
        content = json.dumps(envelope).encode()
        self.send_response(status)
        self.send_header("Content-Length", len(content))
        if etag:
            self.send_header("ETag", etag)
        self.end_headers()
        self.wfile.write(content)

    do_POST = do_PUT = do_DELETE = do_GET


if Path(f"{SOCKET}.crt").exists():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{SOCKET}.crt", f"{SOCKET}.key")
    https = http.server.ThreadingHTTPServer(("127.0.0.1", 8444), Handler)
    https.socket = context.wrap_socket(https.socket, server_side=True)
    threading.Thread(target=https.serve_forever, daemon=True).start()
socketserver.ThreadingUnixStreamServer.daemon_threads = True
socketserver.ThreadingUnixStreamServer(SOCKET, Handler).serve_forever()
