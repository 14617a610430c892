"""/1.0/openapi.json against the server that serves it, whose machine is imagined and has no way out of its namespace."""
import http.client, json, os, re, socket, unittest

import openapi_spec_validator

import common

SETUP = """set -e
lxc image import ../busybox.tar --alias sample
lxc launch sample sample
lxc snapshot sample sample
lxc storage volume create default sample
lxc storage volume snapshot default sample sample
lxc query --wait -X POST -d '{"name": "sample"}' /1.0/instances/sample/backups
lxc query --wait -X POST -d '{"name": "sample"}' /1.0/storage-pools/default/volumes/custom/sample/backups
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=tests -keyout client.key -out client.crt
lxc config trust add client.crt
lxc config set sample security.nesting=true
"""
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance,response_schema_conformance"
# Writes that would take the server away from the client, or have it read directories of this machine.
SPARED = r"^(PUT|PATCH|POST|DELETE) /1\.0(/cluster|/cluster/certificate|/cluster/members/.*|/certificates/.*|/seedbed/init|/seedbed/upgrade|/sources)?$"


class OpenApi(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(common.formed(common.IMAGINED, 1)).nodes[0]
        common.ok(self.node, SETUP)
        self.document = json.loads(self.request("GET", "/1.0/openapi.json")[1])
        first = lambda collection: self.node.conn().req("GET", f"/1.0/{collection}")[1][0].rsplit("/", 1)[1]
        self.names = {
            **dict.fromkeys(["instance", "snapshot", "volume", "alias", "backup"], "sample"),
            **dict.fromkeys(["pool", "profile", "project", "group"], "default"),
            "member": "node1", "network": "lxdbr0", "type": "custom", "log": "lxc.log",
            "image": first("images"), "certificate": first("certificates"), "warning": first("warnings"),
            "operation": self.node.conn().req("GET", "/1.0/operations?recursion=1")[1]["success"][0]["id"],
        }

    def request(self, method, path, body=None, headers={}):
        connection = http.client.HTTPConnection("seedbed")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            connection.sock.connect(self.node.sock)
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response, response.read()

    def test_it_is_valid_and_whatever_put_replaces_has_an_etag(self):
        openapi_spec_validator.validate(self.document)
        for template, methods in self.document["paths"].items():
            is_there = set(re.findall(r"{(\w+)}", template)) <= self.names.keys() and "remote-images" not in template
            # A PUT of the state is an action, and one of the database is a restore.
            if is_there and {"get", "put"} <= methods.keys() and not template.endswith(("/state", "/database")):
                with self.subTest(template):
                    path = template.format(**self.names)
                    response, body = self.request("GET", path)
                    self.assertTrue(response.getheader("ETag"), body)
                    put = lambda tag: self.request("PUT", path, json.dumps(json.loads(body)["metadata"]), {"If-Match": tag})[0]
                    self.assertEqual(put('"stale"').status, 412)
                    self.assertNotEqual(put(response.getheader("ETag")).status, 412)

    def test_the_largest_numbers_do_not_end_the_server(self):
        most, instance = 2**63 - 1, "/1.0/instances/sample"
        token = self.node.conn().req("POST", "/1.0/certificates", {"token": True, "name": "ann"})[1]["id"]
        for method, path, body in [
            ("GET", f"/1.0/operations/{token}/wait?timeout={most}", None),
            ("GET", f"/1.0/operations/{self.names['operation']}/wait?timeout={most}", None),
            ("GET", f"/1.0/seedbed/audit?since={most}&limit={most}", None),
            ("GET", f"/1.0/seedbed/objects?after={most}&timeout_ms={most}", None),
            ("PUT", f"{instance}/state", {"action": "restart", "timeout": most}),
            ("PUT", f"{instance}/state", {"action": "stop", "timeout": most}),
            ("PATCH", instance, {"config": {"snapshots.expiry": "290000000y", "boot.autostart.delay": str(most)}}),
            ("POST", f"{instance}/snapshots", {}),
            ("POST", f"{instance}/backups", {"expires_at": "9999-12-31T23:59:59Z"}),
        ]:
            status, answer = self.node.conn(2).req(method, path, body)
            if status == 202:
                self.node.conn().req("GET", f"/1.0/operations/{answer['id']}/wait?timeout=30")
            self.assertEqual(self.node.conn().req("GET", "/1.0")[0], 200, f"after {method} {path} {body}")

    def test_schemathesis_finds_nothing(self):
        with open(f"{self.node.cl.work}/schemathesis.toml", "w") as config:
            # 501 is how the server refuses by name what it cannot do.
            config.write('[checks.not_a_server_error]\nexpected-statuses = ["2xx", "4xx", "501"]\n[parameters]\n')
            # Nobody waits for a revision that never comes.
            config.write('"query.timeout_ms" = 100\n')
            config.writelines(f'"path.{name}" = "{value}"\n' for name, value in self.names.items())
        # The objects are read before they are changed, and changed before they are deleted.
        for methods in ("GET", "PUT|PATCH|POST", "DELETE"):
            with self.subTest(methods):
                said = common.ok(self.node, f"""schemathesis run https://{self.node.addr}:8443/1.0/openapi.json --tls-verify false \
                    --request-cert client.crt --request-cert-key client.key --checks {CHECKS} --phases fuzzing --no-shrink \
                    --max-examples {os.environ.get("EXAMPLES", 10)} --seed {os.environ.get("SEED", 1)} --no-color \
                    --suppress-health-check all --include-method-regex '{methods}' --exclude-name-regex '{SPARED}'""", 3600)
                print(methods, *re.findall(r"Tested: \d+|\d+ generated.*", said))
