#!/usr/bin/env bash
# The policies of examples/gitops, with the real conftest, on what `seedbed render` prints.
# shellcheck source=tests/pipelines/common.sh
. "$(dirname "$0")/common.sh"

cp -r "$top/examples/gitops" site
cd site
check() { seedbed render --format json >rendered.json && conftest test --no-color "$@" rendered.json; }
production() { printf '%s\n' "$@" >sites/production/more.yaml; }
# refused PATTERN FIELD…: the policies refuse an instance of production with these fields, one on each line from the fourth.
refused() {
    production instances: '- name: app' '  image: box' "${@:2}"
    expect 1 "$1" check
    ! grep -q 'site staging' said || fail "staging is blamed: $(cat said)"
}
usual='  profiles: [default, web]'

section what is allowed passes
expect 0 ' 0 failures' check
production 'instances:' '- {name: app, count: 2, image: box, profiles: [default, web]}' \
    '- {name: half, image: box, config: {limits.memory: 50%, security.privileged: "off", environment.KEY: "env:KEY"}, secrets: [environment.KEY]}'
expect 0 ' 0 failures' check

section every spelling of true
for spelling in true '"on"' '"1"' '"Yes"'; do
    refused 'more.yaml:5: instance/app of the site production is privileged' "$usual" "  config: {security.privileged: $spelling}"
done

section an inherited key has the line of its profile
production 'instances: [{name: app, count: 2, image: box, profiles: [default, web, open]}]' profiles: '- name: open' '  config:' \
    '    security.privileged: "on"'
expect 1 'more.yaml:5: instance/app-2 of the site production is privileged' check
expect 1 '::error file=sites/production/more.yaml,line=5::.*instance/app-1' check --output github

section disks and memory
refused 'more.yaml:5: .* mounts /etc of the host' "$usual" '  devices: {etc: {type: disk, path: /mnt, source: /etc}}'
refused 'more.yaml:5: .* block device' "$usual" '  devices: {sda: {type: unix-block, source: /dev/sda}}'
refused 'more.yaml:2: .* has no known limits.memory'
refused 'more.yaml:4: .* has no known limits.memory' '  config: {limits.memory: 100%}'

section what cannot be known fails
refused 'more.yaml:4: .* has the profile elsewhere' '  profiles: [default, web, elsewhere]'
refused 'may be privileged' "$usual" '  config: {security.privileged: "env:PRIVILEGED"}'
refused 'may be privileged' "$usual" '  secrets: [security.privileged]'
refused 'may have a disk of the host' "$usual" '  devices: {etc: {type: disk, path: /mnt, source: /etc}}' '  secrets: [devices.etc.source]'
refused 'has no known limits.memory' "$usual" '  config: {limits.memory: "env:MEMORY"}'
refused 'raw.lxc, which cannot be checked' "$usual" '  config: {raw.lxc: "lxc.mount.entry = /etc mnt none bind"}'
echo '{}' >other.json
for input in other.json base/profiles.yaml; do expect 1 'not the output of seedbed render' conftest test $input; done
echo "the policies hold in $SECONDS s"
