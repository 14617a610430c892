#!/usr/bin/env bash
# Uses each file of target/dist outside of the checkout, as a user would. It needs root.
export PROGRAM=${PROGRAM:-target/release/seedbed} LAB_HOST=fake DRIVER=dir
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
top=${here%/tests/lab}
cp -r "$top/target/dist" release
cp "$top/examples/profile.yaml" good.yaml
program=seedbed-lite-$(uname -m)-linux
install_from() { SEEDBED_DOWNLOAD_URL=http://127.0.0.1:8000/$1 sh release/install.sh "$LAB/$2"; }

section the installer verifies its download
(cd release && sha256sum --check --quiet SHA256SUMS)
same "$(wc -l <release/SHA256SUMS)" 5
mkdir damaged && cp release/{SHA256SUMS,"$program"} damaged && echo >>"damaged/$program"
python3 -m http.server --bind 127.0.0.1 8000 >/dev/null 2>&1 &
eventually Installed install_from release bin
expect 0 '4 valid' bin/seedbed-lite validate good.yaml
expect 1 'nothing was installed' install_from damaged other
SEEDBED_SHA256=0 expect 1 'nothing was installed' install_from release other
expect 1 'cannot download' install_from missing other
[ ! -e other ] || fail "a refused download was installed"
! grep -qF -e "$top" -e /.cargo/ bin/seedbed-lite || fail "the program has a path of this machine"

section the single file runs in an empty root, with a name lookup and TLS
machine node1 && start_member node1 >/dev/null
mkdir -p empty/etc
cp bin/seedbed-lite good.yaml empty/
expect 0 '4 valid' chroot empty /seedbed-lite validate good.yaml
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ci -keyout empty/ci.key -out empty/ci.crt 2>/dev/null
seedbed config set core.https_address=10.87.0.1:8443 && seedbed config trust add empty/ci.crt
cp node1/server.crt empty/
dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --pid-file= --listen-address=127.0.0.1 --bind-interfaces --host-record=node1.test,10.87.0.1
echo 'nameserver 127.0.0.1' >empty/etc/resolv.conf
# The services of another machine must not matter.
echo 'hosts: mdns4_minimal [NOTFOUND=return] resolve' >empty/etc/nsswitch.conf
expect 0 Converged chroot empty /seedbed-lite --remote https://node1.test:8443 --cluster-cert server.crt \
    --client-cert ci.crt --client-key ci.key apply good.yaml

section the wheel
python3 -m venv venv
venv/bin/pip install --quiet --disable-pip-version-check --no-index release/*.whl
cmp venv/bin/seedbed-lite bin/seedbed-lite

section the image plans against a commit
archive=$(echo release/*.oci.tar)
expect 0 '"seedbed-lite"' skopeo inspect --config "oci-archive:$archive"
skopeo --insecure-policy copy --quiet "oci-archive:$archive" oci:layout:image
umoci unpack --image layout:image bundle
cp -r "$top/examples/gitops/." bundle/rootfs/work
mount --rbind /dev bundle/rootfs/dev && mount --make-rslave bundle/rootfs/dev
expect 2 'limits.cpu: 1 -> 2' env -i PATH=/usr/local/bin:/usr/bin:/usr/sbin chroot bundle/rootfs sh -ec 'cd /work; git init -q; git add .
    git -c user.name=ops -c user.email=ops@example.org commit -qm first
    sed -i "s/cpu: 1/cpu: 2/" base/profiles.yaml; curl --version; seedbed-lite plan --base HEAD'
umount --lazy bundle/rootfs/dev

section the package
dpkg-deb --extract release/*.deb package
expect 0 '4 valid' package/usr/bin/seedbed validate good.yaml
echo "each file of the release was used in $SECONDS s"
