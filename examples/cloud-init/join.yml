#cloud-config
# Each machine that boots with this joins the cluster under its host name. Fill in JOIN-TOKEN, PACKAGE-URL and PACKAGE-SHA256.
# Whoever reads the user data can join too, and a member is trusted with everything. User data stays readable, also for
# containers that reach the metadata service (169.254.169.254): block that, give the token exactly as many uses as there
# are machines, and revoke it when they have joined.
package_update: true
packages: [curl]
write_files:
- path: /run/seedbed-token
  permissions: "0600"
  content: JOIN-TOKEN
runcmd:
- |
  set -e
  curl --fail --silent --show-error --location --retry 5 --output /var/cache/seedbed.deb PACKAGE-URL
  echo 'PACKAGE-SHA256  /var/cache/seedbed.deb' | sha256sum --check
  DEBIAN_FRONTEND=noninteractive apt-get install --yes /var/cache/seedbed.deb
  systemctl enable --now seedbed
- |
  trap 'rm /run/seedbed-token' EXIT
  # A join that fails leaves nothing behind, so it can be tried again.
  tries=1
  until seedbed cluster join - --name "$(hostname)" < /run/seedbed-token; do
    [ $((tries += 1)) -le 10 ] || exit 1
    sleep 5
  done
