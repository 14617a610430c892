"""A simplestreams server on the router of a LAN, under the name of Ubuntu's. Its `16.04` has a Debian root."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import http.server
import json
import os
import ssl
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from architecture import ARCHITECTURE, KERNEL_NAME
from lab import ROUTER, Guest, Lan, host

NAME = "cloud-images.ubuntu.com"
PRODUCT = f"com.ubuntu.cloud:server:16.04:{ARCHITECTURE.debian_name}"
METADATA = """\
creation_date: 1700000000
properties: {os: ubuntu, release: xenial}
templates:
  /etc/hosts: {when: [create, copy], template: hosts.tpl}
"""


def sha256(*files: Path) -> str:
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()


def publish(releases: Path, root: Path) -> None:
    """Writes the files of the stream."""
    (releases / "templates").mkdir(parents=True)
    (releases / "templates/hosts.tpl").write_text("127.0.1.1 {{ container.name }}\n")
    (releases / "metadata.yaml").write_text(f"architecture: {KERNEL_NAME}\n{METADATA}")
    metadata, squashfs = releases / "lxd.tar.xz", releases / "root.squashfs"
    host("tar", "-C", releases, "-cJf", metadata, "--remove-files", "metadata.yaml", "templates")
    squashfs.symlink_to(root)

    def item(file: Path, kind: str) -> dict[str, str | int]:
        return {"ftype": kind, "path": file.name, "size": file.stat().st_size, "sha256": sha256(file)}

    items = {
        "lxd.tar.xz": item(metadata, "lxd.tar.xz") | {"combined_squashfs_sha256": sha256(metadata, squashfs)},
        "squashfs": item(squashfs, "squashfs"),
    }
    arch = ARCHITECTURE.debian_name
    product = {"aliases": "16.04,x,xenial", "arch": arch, "os": "ubuntu", "release": "xenial", "version": "16.04"}
    products = {PRODUCT: product | {"versions": {"20211001": {"label": "release", "items": items}}}}
    entry = {"datatype": "image-downloads", "path": "streams/v1/download.json", "products": [PRODUCT]}
    (releases / "streams/v1").mkdir(parents=True)
    (releases / "streams/v1/index.json").write_text(json.dumps({"format": "index:1.0", "index": {"download": entry}}))
    (releases / entry["path"]).write_text(json.dumps({"format": "products:1.0", "products": products}))


@contextlib.contextmanager
def serving(lan: Lan) -> Iterator[None]:
    directory = lan.directory / "mirror"
    publish(directory / "releases", lan.kit / "plain.squashfs")
    host(
        *("openssl", "req", "-batch", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc"),
        *("-subj", f"/CN={NAME}", "-addext", f"subjectAltName=DNS:{NAME}", "-addext", "basicConstraints=CA:FALSE"),
        *("-keyout", lan.directory / "mirror.key", "-out", lan.kit / "mirror.crt"),
    )
    server = subprocess.Popen([*lan.enter, sys.executable, __file__, lan.directory], stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        server.kill()
        server.wait()


def trust(guest: Guest) -> None:
    guest.run(f"echo {ROUTER} {NAME} >>/etc/hosts; cat /kit/mirror.crt >>/etc/ssl/certs/ca-certificates.crt")


if __name__ == "__main__":
    os.chdir(sys.argv[1])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("kit/mirror.crt", "mirror.key")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory="mirror")
    with http.server.ThreadingHTTPServer((ROUTER, 443), handler) as listener:
        listener.socket = context.wrap_socket(listener.socket, server_side=True)
        listener.serve_forever()
