# Hooks for https://pre-commit.com. They check every site of .seedbed.yaml, or without that file all manifests as one set.
# `args` can name other paths (see docs/ci.md). They run at every commit, since a deleted or an included file can break a set.
- id: seedbed-validate
  name: validate manifests with seedbed
  description: Checks manifests against the schema and the rules, without any daemon. Builds the small program seedbed-lite with cargo.
  entry: seedbed-lite validate
  args: [.]
  language: python
  always_run: true
  pass_filenames: false
  require_serial: true
- id: seedbed-validate-system
  name: validate manifests with the installed seedbed
  description: The same with the seedbed that is on the PATH.
  entry: seedbed validate
  args: [.]
  language: system
  always_run: true
  pass_filenames: false
  require_serial: true
