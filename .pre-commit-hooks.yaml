# Hooks for https://pre-commit.com. All manifests of a repository are one desired state, so that they are checked together
# and not one by one: say in `args` where they are (see docs/ci.md).
- id: seedbed-validate
  name: validate manifests with seedbed
  description: Checks manifests against the schema and the rules, without any daemon. Builds the small program seedbed-lite with cargo.
  entry: seedbed-lite validate
  args: [.]
  language: python
  types: [yaml]
  pass_filenames: false
  require_serial: true
- id: seedbed-validate-system
  name: validate manifests with the installed seedbed
  description: The same with the seedbed that is on the PATH.
  entry: seedbed validate
  args: [.]
  language: system
  types: [yaml]
  pass_filenames: false
  require_serial: true
