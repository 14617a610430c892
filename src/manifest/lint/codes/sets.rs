//! Rules about sets of files, the cluster section and dialects: `SB1..`.

use crate::codes::{Rule, rule};

/// Ordered by code.
pub(super) const OF_SETS: &[Rule] = &[
    rule(
        "SB101",
        "an unknown field or section",
        "Preseed files do not have this key at this place. LXD since 5.0.2 and Incus refuse it; older releases ignore it silently.",
    ),
    rule("SB102", "a field of the wrong type", "There is a list instead of a mapping, or a mapping instead of a list."),
    rule("SB103", "a missing field", "Every object needs a name, and some kinds need more."),
    rule("SB104", "an invalid word", "The field needs one of the listed words."),
    rule(
        "SB105",
        "a field of LXD's output",
        "Fields such as managed, used_by and status come from LXD's output. They have no effect in a manifest, and strict releases refuse them.",
    ).mandatory(),
    rule(
        "SB106",
        "a file of another program",
        "The document has another format, such as a Kubernetes object, a cloud-init file or a single object. If manifests share a directory with other files, list those in .seedbedignore, which has the syntax of .gitignore.",
    ).mandatory(),
    rule(
        "SB107",
        "an empty file",
        "The file has no document, or only comments. Remove it, or list it in .seedbedignore.",
    ),
    rule(
        "SB108",
        "a set that is too large",
        "The memory for a set is limited. Split the set, or use --each when its files are independent sets.",
    ).mandatory(),
    rule(
        "SB111",
        "a duplicate declaration",
        "Each object may be declared once per set, so that the effective declaration is unambiguous.",
    ).mandatory(),
    rule(
        "SB112",
        "an unsupported section",
        "A Seedbed cluster does not apply the section certificates. With --remote, it is applied to LXD and Incus.",
    ).mandatory(),
    rule(
        "SB113",
        "a reference to an undeclared object",
        "The object refers to another one that the set does not declare. This works if that object exists already; otherwise the name is probably misspelt.",
    ),
    rule(
        "SB114",
        "overlapping subnets",
        "Two networks of one member must not share addresses, because routes would be ambiguous.",
    ),
    rule(
        "SB115",
        "an address outside of its subnet",
        "The fixed address of an interface must be in its network's subnet, or LXD refuses the profile. LXD accepts a gateway outside of the subnet, but no client can reach it.",
    ),
    rule(
        "SB116",
        "a default profile without a root disk",
        "Instances get their root disk from their profiles. Without one in the profile default, creating an instance fails with `no root device could be found`, unless its command names a pool.",
    ),
    rule(
        "SB117",
        "a key without effect",
        "Another key disables the feature that this one configures. LXD accepts such keys silently.",
    ),
    rule(
        "SB120",
        "a member without a name",
        "A member gets its name from server_name or from its join token.",
    ),
    rule("SB121", "an invalid certificate", "The text is no certificate in PEM format."),
    rule(
        "SB122",
        "a certificate in one line",
        "YAML turns newlines in double-quoted text into spaces unless they are doubled. Seedbed repairs that; LXD and Incus do not.",
    ).mandatory(),
    rule(
        "SB123",
        "clustering is not enabled",
        "LXD takes a cluster section with addresses but without enabled: true for a request to leave the cluster, and wipes its database.",
    ),
    rule(
        "SB124",
        "a member that is not in the list",
        "When cluster.members lists the members, the one that reads the file must be among them.",
    ),
    rule("SB125", "two members with one address", "Each member needs an address of its own."),
    rule(
        "SB126",
        "no address to reach a member",
        "Other members need an address that they can connect to: server_address, cluster.https_address or a core.https_address that is no wildcard.",
    ),
    rule(
        "SB127",
        "an internal key",
        "LXD 3 asked for volatile.* keys when a member joined. They are internal and need no value.",
    ),
    rule("SB128", "a duplicate certificate", "cluster_certificate_path replaces cluster_certificate."),
    rule(
        "SB129",
        "missing credentials for the cluster",
        "A join needs the cluster's certificate and a token or password, unless the token contains everything.",
    ),
    rule(
        "SB130",
        "a placeholder as a secret",
        "lxd init --dump prints true in place of passwords, and LXD takes that literally when it reads the output. Unfilled templates contain marks such as <ChangeMe>.",
    ),
    rule(
        "SB131",
        "a name as the address of a member",
        "The daemon resolves the name when it starts, on its own machine. If the name resolves to nothing, to another machine or only to an IPv6 address, the daemon cannot listen, or other members cannot reach it. The file does not show that.",
    ),
    rule(
        "SB132",
        "two trust passwords",
        "In a file that lists all members, cluster_password is the password of the first member and the one with which the others join. A core.trust_password in addition must have the same value.",
    ),
    rule(
        "SB133",
        "a loopback address of a member",
        "127.0.0.1, ::1 and localhost always refer to the local machine, so other members cannot use them. Debian's /etc/hosts maps the host's own name to 127.0.1.1, which some templates use.",
    ),
    rule(
        "SB134",
        "an invalid join token",
        "A token is base64 of readable JSON: the name of the new member, the addresses of the cluster, a secret and the expiry. A truncated or expired token, or one for another name, is refused.",
    ),
    rule(
        "SB135",
        "an entry of member_config without a value",
        "A template has left the value empty. LXD then lets the driver choose. If that is intended, write an empty string, as lxd init does.",
    ),
    rule(
        "SB140",
        "a cluster that differs from the file",
        "The file of a joining member may repeat the cluster's configuration, but must not differ from it: correct the file, or remove these sections.",
    ),
    rule(
        "SB141",
        "something that a joining machine lacks",
        "Every member has all storage pools and networks. The machine lacks a tool, a disk, a directory, an interface or its port: provide it, or give this member other keys.",
    ),
    rule(
        "SB142",
        "an extension that a server lacks",
        "The key, driver or type needs an extension of LXD's API that a queried server does not have. LXD and Incus refuse it; an older member stores it without an effect.",
    ),
    rule(
        "SB143",
        "an object that a server cannot create",
        "A queried server does not support the storage driver, or its host already has an interface with the network's name.",
    ),
    rule(
        "SB150",
        "an unused suppression",
        "The comment suppresses a finding that does not exist or no longer exists. It could hide a later one. Remove it, or move it to the line of the finding or to the line above.",
    )
    .mandatory(),
    rule(
        "SB151",
        "a suppression without a reason",
        "Write `# seedbed: allow CODE REASON` at the end of the line of the finding, or on a line of its own above it. The reason helps later readers and is part of the reports.",
    )
    .mandatory(),
    rule(
        "SB152",
        "a suppression of an unknown rule",
        "`seedbed explain` does not list the code after `# seedbed: allow`.",
    )
    .mandatory(),
    rule(
        "SB153",
        "a suppression of a mandatory rule",
        "Some rules cannot be suppressed, because the file or its objects would be unusable. Correct the finding.",
    )
    .mandatory(),
    rule(
        "SB160",
        "more findings than are shown",
        "The search ends after a thousand findings, so that no input can exhaust memory. Most of them probably have the same cause.",
    )
    .mandatory(),
    rule(
        "SB170",
        "a section that the product lacks",
        "Reported with --dialect, and with --against for the queried product. LXD 5.0 has config, networks, storage_pools, profiles, projects and cluster; LXD also has storage_volumes, and Incus also has certificates and cluster_groups. All of them refuse a file with any other section.",
    ),
    rule(
        "SB171",
        "a field that the product lacks",
        "Reported with --dialect, and with --against for the queried product. Other releases refuse a file with fields such as storage and network of projects (current LXD) or project of profiles (Incus).",
    ),
    rule(
        "SB172",
        "a configuration key that the product lacks",
        "Reported with --dialect, and with --against for the queried product. The key was added in a later release, or only one of LXD and Incus has it. The product refuses the object.",
    ),
    rule(
        "SB173",
        "an element that the product has removed",
        "Reported with --dialect, and with --against for the queried product. LXD 6 has removed trust passwords, and Incus never had them: members join with a token from `lxc cluster add NAME`, and clients are trusted by their certificate. MAAS, Candid and RBAC keys were removed as well.",
    ),
    rule(
        "SB174",
        "an element that only Seedbed has",
        "Reported with --dialect, and with --against for the queried product. cluster.members and the members of pools and networks describe a whole cluster in one file. LXD and Incus need one file per member, with cluster.member_config for its own keys.",
    ),
    rule(
        "SB175",
        "a file for two products at once",
        "Without --dialect a file may be written for Seedbed, LXD or Incus. This one combines elements that only one of them has with elements that only another one has. Seedbed accepts both: suppress the finding, or use --dialect seedbed if no other product reads the file.",
    ),
    rule(
        "SB176",
        "a device with a possible merge conflict",
        "Reported with --dialect, and with --against for the queried product. LXD and Incus merge a preseed with the stored profile. Since LXD 4, `lxd init` writes network: NAME into eth0 of the profile default, and adding nictype and parent to it is refused. Seedbed replaces devices that it has declared itself.",
    ),
    rule(
        "SB177",
        "a value that the product refuses",
        "Reported with --dialect, and with --against for the queried product. The product has the key, but this value was added in a later release or belongs to another product. The product refuses the object.",
    ),
    rule(
        "SB180",
        "a target that the set does not have",
        "--target and --exclude select objects of the set by their keys, as plans show them, or by patterns such as network/*. This one matches no object, so it is probably misspelt.",
    )
    .mandatory(),
    rule(
        "SB181",
        "an exclusion that breaks a reference",
        "An object of the plan needs another one that does not exist yet and is excluded. Exclude both, or neither.",
    )
    .mandatory(),
    rule(
        "SB182",
        "an object that a revert cannot delete",
        "seedbed apply --revision deletes the objects that did not exist at that revision. This object has a user, or a member cannot remove it from its host. Nothing was changed.",
    )
    .mandatory(),
    rule(
        "SB183",
        "a stale saved plan",
        "A saved plan is applied exactly as it was reviewed, or not at all. An object that it changes or relies on has changed since then, or a member is offline: plan again.",
    )
    .mandatory(),
    rule(
        "SB184",
        "a change that may cut members off",
        "The change affects an address of a member, its subnet, or the interface that carries it. With seedbed apply --confirm 60s the cluster rolls it back unless you confirm it.",
    )
    .mandatory(),
    rule(
        "SB185",
        "manual changes after the last apply",
        "seedbed apply --revision reverts only what applies have changed. Objects that were changed or deleted manually stay as they are; applying the manifest again restores them.",
    )
    .mandatory(),
    rule(
        "SB190",
        "a variable that the set does not have",
        "A set with variables needs a value for each ${NAME} in its values. Give it with --var or --vars (for a source: source add --var), or write $${ for a literal ${.",
    ).mandatory(),
    rule(
        "SB191",
        "an invalid variable",
        "In a set with variables, ${ starts a name of letters, digits and _, and } ends it. Write $${ for a literal ${.",
    ).mandatory(),
    rule(
        "SB192",
        "a secret that cannot be given by reference",
        "env:NAME, file:/path and exec:PROGRAM are supported for core.trust_password, of which the cluster stores only a hash. Other keys are stored as they are, so the cluster would contain the secret in plain text.",
    ),
    rule(
        "SB193",
        "a secret that cannot be read",
        "The environment variable, the file or the program of a reference gives no value on the machine that reads the set. A source runs programs only with --allow-exec, reads files only below its own directory and that of --secrets-dir, and reads variables only with --allow-env.",
    ),
    rule(
        "SB194",
        "a permission that only users may grant to a source",
        "A committer to the repository of one source could otherwise run programs through another one. No source may grant permissions (raw, exec, secrets_dir, env), change the location of a source that has any, or accept more signers. Apply such a change yourself.",
    )
    .mandatory(),
    rule(
        "SB195",
        "a key that needs a permission",
        "Keys that run programs, write files or grant access (raw.*, source.wipe, core.trust_password, further sources, certificates) would give every committer to the repository root on every member. A source may declare them only after seedbed source add --allow-raw, or source set NAME --allow-raw.",
    )
    .mandatory(),
    rule(
        "SB196",
        "a variable of a set without variables",
        "Without variables, ${NAME} is plain text, as in LXD, so an object could get a name with a literal ${NAME}. Probably --var or --vars is missing. Texts with several lines are not checked, because scripts have their own variables.",
    ),
    rule(
        "SB197",
        "a set of a source that could not be parsed",
        "The manifests of a source are parsed by a separate process with no privileges, little memory and little time. It ended early, at the named file: either the text needs more resources, or the process was killed. The last applied set stays in effect. A set that needs too many resources is read again when it changes or with seedbed source sync NAME; other failures are retried automatically.",
    )
    .mandatory(),
];
