"""Clusters of Seedbed or LXD for the tests with other people's clients, formed by the seed's preseed files."""
import contextlib, io, os, pathlib, platform, subprocess, sys, tarfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "bench"))
import cluster
from lab.servers import LAB, enter

enter(str(HERE.parents[1] / (os.environ.get("PROGRAM") or "target/debug/seedbed")))
SEEDBED = {**cluster.SEEDBED, "name": "seedbed"}
IMAGINED = {**SEEDBED, "host": "fake"}
LXD = {**cluster.LXD, "name": "lxd"}


@contextlib.contextmanager
def formed(product, size=3):
    """A cluster in the lab. Its `image` is a file that it has not imported yet."""
    lab = cluster.Cluster(product, size, cluster.Rec(product["name"]))
    try:
        lab.form()
        lab.image = busybox(f"{LAB}/busybox.tar")
        yield lab
    finally:
        try:
            run(lab.nodes[0], "lxc list -f csv -c n | xargs -r lxc delete --force", timeout=60)
        finally:
            lab.destroy()


def run(node, line, timeout=300):
    """A line of shell on a member, with the programs of this virtual environment."""
    env = {**node.env, "LXD_CONF": f"{node.cl.work}/lxc", "HOME": node.cl.work, "LC_ALL": "C.UTF-8",
           "PATH": f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"}
    done = subprocess.run([*node.inside, "sh", "-c", line], env=env, cwd=node.cl.work,
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=timeout)
    done.stdout, done.stderr = done.stdout.decode(), done.stderr.decode()  # text=True would lose carriage returns
    return done


def ok(node, line, timeout=300):
    done = run(node, line, timeout)
    assert done.returncode == 0, f"{line}\n{done.stdout}\n{done.stderr}"
    return done.stdout


def busybox(path):
    """Writes an image, the same bytes each time."""
    files = {
        "metadata.yaml": f"architecture: {platform.machine()}\ncreation_date: 1700000000\nproperties: {{os: Busybox}}\n".encode(),
        "rootfs/bin/busybox": pathlib.Path("/bin/busybox").read_bytes(),
        "rootfs/etc/hosts": b"127.0.0.1 localhost\n",
        "rootfs/etc/passwd": b"root:x:0:0:root:/root:/bin/sh\n",
        "rootfs/sbin/init": b"#!/bin/sh\ntrap 'exit 0' USR2 PWR\nwhile :; do sleep 1000 & wait $!; done\n",
    }
    with tarfile.open(path, "w") as archive:
        def add(name, kind, data=b"", link=""):
            entry = tarfile.TarInfo(name)
            entry.type, entry.mode, entry.size, entry.linkname = kind, 0o755, len(data), link
            archive.addfile(entry, io.BytesIO(data))
        for name in ["", *"bin dev etc mnt proc root run sbin sys tmp var".split()]:
            add(f"rootfs/{name}", tarfile.DIRTYPE)
        for name, data in files.items():
            add(name, tarfile.REGTYPE, data)
        for name in "cat chmod echo hostname id ls mkdir rm sh sleep".split():
            add(f"rootfs/bin/{name}", tarfile.SYMTYPE, link="busybox")
    return path
