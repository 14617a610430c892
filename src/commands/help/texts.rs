//! The texts for the help of the main commands.

/// What `--help` says of one command, besides its options.
pub struct CommandHelp {
    pub name: &'static str,
    pub description: &'static str,
    pub examples: &'static [Example],
}

/// A command line without the name of the program, and its purpose.
pub struct Example {
    pub purpose: &'static str,
    pub line: &'static str,
}

/// Options that stand under one heading, in every command that has some of them.
pub struct OptionGroup {
    pub heading: &'static str,
    pub options: &'static [&'static str],
}

const fn example(purpose: &'static str, line: &'static str) -> Example {
    Example { purpose, line }
}

pub const OPTION_GROUPS: &[OptionGroup] = &[
    OptionGroup {
        heading: "Input",
        options: &[
            "site",
            "all-sites",
            "each",
            "overlay",
            "var",
            "vars",
            "env-file",
            "only",
            "exclude",
            "revision",
            "plan",
            "base",
            "path",
            "member",
            "git",
            "ref",
            "verify-signatures",
        ],
    },
    OptionGroup {
        heading: "Ownership and deletion",
        options: &["source", "merge", "take-over", "prune", "max-deletes", "heal"],
    },
    OptionGroup {
        heading: "Rollout and rollback",
        options: &["canary", "max-failures", "resume", "confirm", "rollback", "window"],
    },
    OptionGroup {
        heading: "Restoring from backups",
        options: &["from-backups", "take-over-backups", "from-cluster", "skip-unreadable"],
    },
    OptionGroup { heading: "Fixes", options: &["fix", "diff"] },
    OptionGroup { heading: "Reports", options: &["report", "summary"] },
    OptionGroup { heading: "Saved plans", options: &["out", "save", "expires"] },
    OptionGroup {
        heading: "Permissions",
        options: &["allow-raw", "allow-exec", "allow-env", "age-key", "secrets-dir"],
    },
    OptionGroup { heading: "Monitoring", options: &["listen", "page"] },
];

pub const COMMANDS: &[CommandHelp] = &[
    CommandHelp {
        name: "validate",
        description: "Reads the manifests as one desired state, and reports unknown keys, wrong values, missing objects and \
            conflicts, each with its file and line. It needs no server and changes nothing, unless you add --fix.\n\n\
            The exit code is 1 if there are errors. `seedbed explain CODE` explains a finding.",
        examples: &[
            example("Check a directory of manifests", "validate site/"),
            example(
                "Check a preseed for LXD, and fail on warnings too",
                "validate --dialect lxd --strict preseed.yaml",
            ),
            example("See the corrections for misspelt and misplaced keys", "validate site/ --fix=all --diff"),
        ],
    },
    CommandHelp {
        name: "plan",
        description: "Compares the manifests with the server, and prints the changes in the order in which an apply would make \
            them. It changes nothing. With --base, it compares them with earlier manifests, and needs no server.\n\n\
            The exit code is 0 without changes, and 2 with changes.",
        examples: &[
            example("Preview the changes to the Seedbed daemon of this machine", "plan site/"),
            example("The same for the Incus of this machine", "plan site/ --remote incus"),
            example("Show what a branch changes, without a server", "plan site/ --base main"),
        ],
    },
    CommandHelp {
        name: "apply",
        description: "Shows the plan, carries it out, and waits until every member has the changes. It asks first at a \
            terminal, and does not ask in a script. It deletes no object unless you add --source and --prune.\n\n\
            It ends with the revision of the apply, which `seedbed history` lists and `seedbed rollback` takes.",
        examples: &[
            example("Apply a directory to the LXD of this machine", "apply site/ --remote lxd"),
            example("Also delete the objects that have left the files", "apply site/ --source site --prune"),
            example("Roll back unless the instances are healthy within five minutes", "apply site/ --rollback=5m"),
            example("On a Seedbed cluster: roll back unless you confirm within a minute", "apply site/ --confirm 60s"),
        ],
    },
    CommandHelp {
        name: "rollback",
        description: "Plans the way back to an earlier state, and applies it like any other plan. It does not change your \
            files, so correct them before the next apply.",
        examples: &[
            example("Undo the last apply", "rollback"),
            example(
                "Return to the state after the apply with revision 14",
                "rollback 14 --reason 'the new limits starve the database'",
            ),
        ],
    },
    CommandHelp {
        name: "history",
        description: "Every apply has a revision, whether a person, a source or a controller has made it. `seedbed rollback \
            REVISION` returns to the state after that apply.",
        examples: &[
            example("List the applies, newest first", "history"),
            example("Show the changes of one", "history show 42"),
        ],
    },
    CommandHelp {
        name: "status",
        description: "Prints one state for each object and source, and below the table a message for each that needs \
            attention. Drifted means that somebody has changed the object since its last apply.\n\n\
            The exit code is 4 if an object has not converged or a source is stalled. Drift does not change it.",
        examples: &[
            example("Show everything", "status"),
            example("Follow one object until Ctrl-C", "status storage-pool/data --watch"),
        ],
    },
    CommandHelp {
        name: "watch",
        description: "Applies the manifests, and again after each edit or commit, until you stop it. Manifests with errors are \
            reported, and are not applied.\n\n\
            On an LXD or Incus, and with --site or --all-sites, it is a controller: it also repairs drift, and \
            `seedbed status` and `seedbed source` show and steer it. With a PATH on a Seedbed cluster, manual \
            changes stay until the files change; add a source to have them repaired.",
        examples: &[
            example(
                "Keep the LXD of this machine in the state of a directory",
                "watch site/ --remote lxd --source site --prune",
            ),
            example(
                "Follow the directory site of a repository",
                "watch site --git https://git.example.org/ops/infra.git --remote incus",
            ),
        ],
    },
    CommandHelp {
        name: "source",
        description: "A source is a directory or repository that is applied after each change. It owns the objects that it \
            declares, and repairs them. A Seedbed cluster follows its sources by itself; on an LXD or Incus, \
            `seedbed watch` does.",
        examples: &[
            example(
                "Let a Seedbed cluster follow a branch",
                "source add site --git https://git.example.org/ops/site.git --ref main",
            ),
            example("See what it has applied, or why it has stalled", "source show site"),
            example("Apply the newest commit now, and wait for it", "source sync site"),
        ],
    },
    CommandHelp {
        name: "drift",
        description: "Compares the server with its last apply, and lists what somebody has changed since. To revert such a \
            change, apply the manifests again. To keep it, copy it into them with --write.\n\n\
            The exit code is 0 without drift, and 2 with drift.",
        examples: &[
            example("List the manual changes to the objects of these manifests", "drift site/"),
            example("See how the files would change to keep them", "drift site/ --write --dry-run"),
        ],
    },
    CommandHelp {
        name: "export",
        description: "Writes what a server has as manifests whose plan only adopts the objects. Keys with the name of a secret \
            are left out.",
        examples: &[
            example("Print the LXD of this machine as one manifest", "export --remote lxd"),
            example(
                "Write a repository with a file for each project and kind",
                "export --remote incus --directory infra",
            ),
        ],
    },
    CommandHelp {
        name: "explain",
        description: "Looks up a finding, a key of `config`, or a field of manifests or of .seedbed.yaml. It needs no server.",
        examples: &[
            example("A finding", "explain SB014"),
            example("A configuration key", "explain storage-zfs.source"),
            example("A field, wherever it occurs", "explain prune"),
            example("The fields of an instance", "explain instances"),
        ],
    },
    CommandHelp {
        name: "init",
        description: "With --preseed, it takes the place of `lxd init --preseed` for the Seedbed daemon of this machine, and \
            lists what it has changed. It only adds and changes keys, and is safe to repeat. To preview changes or \
            to remove keys, use `seedbed plan` and `seedbed apply`.",
        examples: &[
            example("Set up a single server with a pool and a bridge", "init --auto"),
            example("Form or join the cluster that a file describes", "init --preseed cluster.yaml"),
        ],
    },
];
