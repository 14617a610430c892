//! Rules about sets of files, the cluster section and dialects: `SB1..`.

use crate::codes::{Rule, rule};
use seedbed_model::Code;

/// Ordered by code.
pub(super) const OF_SETS: &[Rule] = &[
    rule(
        Code::UnknownField,
        "an unknown field or section",
        "Preseed files do not have this key at this place. LXD since 5.0.2 and Incus refuse it; older releases ignore it silently.",
    ),
    rule(Code::WrongFieldType, "a field of the wrong type", "There is a list instead of a mapping, or a mapping instead of a list."),
    rule(Code::MissingField, "a missing field", "Every object needs a name, and some kinds need more."),
    rule(Code::InvalidWord, "an invalid word", "The field needs one of the listed words."),
    rule(
        Code::OutputField,
        "a field of LXD's output",
        "Fields such as managed, used_by and status come from LXD's output. They have no effect in a manifest, and strict releases refuse them.",
    ).mandatory(),
    rule(
        Code::ForeignFile,
        "a file of another program",
        "The document has another format, such as a Kubernetes object, a cloud-init file or a single object. If manifests share a directory with other files, list those in .seedbedignore, which has the syntax of .gitignore.",
    ).mandatory(),
    rule(
        Code::EmptyFile,
        "an empty file",
        "The file has no document, or only comments. Remove it, or list it in .seedbedignore.",
    ),
    rule(
        Code::SetTooLarge,
        "a set that is too large",
        "The memory for a set is limited. Split the set, or use --each when its files are independent sets.",
    ).mandatory(),
    rule(
        Code::DuplicateDeclaration,
        "a duplicate declaration",
        "Each object may be declared once per set, so that the effective declaration is unambiguous.",
    ).mandatory(),
    rule(
        Code::UnsupportedSection,
        "the certificate of a server",
        "A Seedbed cluster trusts the certificate of a member only when that member joins, so the section certificates cannot have the type server.",
    ).mandatory(),
    rule(
        Code::UndeclaredReference,
        "a reference to an undeclared object",
        "The object refers to another one that the set does not declare. This works if that object exists already; otherwise the name is probably misspelt.",
    ),
    rule(
        Code::OverlappingSubnets,
        "overlapping subnets",
        "Two networks of one member must not share addresses, because routes would be ambiguous.",
    ),
    rule(
        Code::OutsideSubnet,
        "an address outside of its subnet",
        "The fixed address of an interface must be in its network's subnet, or LXD refuses the profile. LXD accepts a gateway outside of the subnet, but no client can reach it.",
    ),
    rule(
        Code::DefaultWithoutRoot,
        "a default profile without a root disk",
        "Instances get their root disk from their profiles. Without one in the profile default, creating an instance fails with `no root device could be found`, unless its command names a pool.",
    ),
    rule(
        Code::DisabledKey,
        "a key without effect",
        "Another key disables the feature that this one configures. LXD accepts such keys silently.",
    ),
    rule(
        Code::UnnamedMember,
        "a member without a name",
        "A member gets its name from server_name or from its join token.",
    ),
    rule(Code::InvalidCertificate, "an invalid certificate", "The text is not a certificate in PEM format."),
    rule(
        Code::OneLineCertificate,
        "a certificate in one line",
        "YAML turns newlines in double-quoted text into spaces unless they are doubled. Seedbed repairs that; LXD and Incus do not.",
    ).mandatory(),
    rule(
        Code::ClusteringDisabled,
        "clustering is not enabled",
        "LXD takes a cluster section with addresses but without enabled: true for a request to leave the cluster, and wipes its database.",
    ),
    rule(
        Code::UnlistedMember,
        "a member that is not in the list",
        "When cluster.members lists the members, the one that reads the file must be among them.",
    ),
    rule(Code::SharedMemberAddress, "two members with one address", "Each member needs an address of its own."),
    rule(
        Code::NoMemberAddress,
        "no address to reach a member",
        "Other members need an address that they can connect to: server_address, cluster.https_address or a core.https_address that is not a wildcard.",
    ),
    rule(
        Code::InternalKey,
        "an internal key",
        "LXD 3 asked for volatile.* keys when a member joined. They are internal and need no value.",
    ),
    rule(Code::DuplicateCertificate, "a duplicate certificate", "cluster_certificate_path replaces cluster_certificate."),
    rule(
        Code::MissingCredentials,
        "missing credentials for the cluster",
        "A join needs the cluster's certificate and a token or password, unless the token contains everything.",
    ),
    rule(
        Code::PlaceholderSecret,
        "a placeholder as a secret",
        "lxd init --dump prints true in place of the secrets of a server. Such a key is left out, so the server keeps its value. A mark of an unfilled template, such as <ChangeMe>, is an error, because everybody would know the secret. It is a warning in a key that you have named yourself, and in the credentials of a join.",
    ),
    rule(
        Code::NameAsAddress,
        "a name as the address of a member",
        "The daemon resolves the name when it starts, on its own machine. If the name resolves to nothing, to another machine or only to an IPv6 address, the daemon cannot listen, or other members cannot reach it. The file does not show that.",
    ),
    rule(
        Code::TwoPasswords,
        "two trust passwords",
        "In a file that lists all members, cluster_password admits the listed members until they have joined. A core.trust_password in addition must have the same value.",
    ),
    rule(
        Code::LoopbackAddress,
        "a loopback address of a member",
        "127.0.0.1, ::1 and localhost always refer to the local machine, so other members cannot use them. Debian's /etc/hosts maps the host's own name to 127.0.1.1, which some templates use.",
    ),
    rule(
        Code::InvalidToken,
        "an invalid join token",
        "A token is base64 of readable JSON: the name of the new member, the addresses of the cluster, a secret and the expiry. A truncated or expired token, or one for another name, is refused.",
    ),
    rule(
        Code::EmptyMemberConfig,
        "a key of a member without a value",
        "A template has left the value empty. LXD then lets the driver choose. If that is intended, write an empty string, as lxd init does. A member that a pool does not list, although all others name a disk, gets a loop file.",
    ),
    rule(
        Code::ClusterDiffers,
        "a cluster that differs from the file",
        "The file of a joining member may repeat the cluster's configuration, but must not differ from it: correct the file, or remove these sections.",
    ),
    rule(
        Code::JoinerLacks,
        "something that a joining machine lacks",
        "Every member has all storage pools and networks. The machine lacks a tool, a disk, a directory, an interface or its port: provide it, or give this member other keys.",
    ),
    rule(
        Code::MissingExtension,
        "an extension that a server lacks",
        "The key, driver or type needs an extension of LXD's API that a queried server does not have. LXD and Incus refuse it; an older member stores it without an effect.",
    ),
    rule(
        Code::ServerCannotCreate,
        "an object that a server cannot create",
        "A queried server does not support the storage driver, or its host already has an interface with the network's name.",
    ),
    rule(
        Code::MemberNameTaken,
        "a member name that is in use",
        "The cluster already has a member with the name of the joining machine. Choose another name. If the machine replaces that member, run seedbed cluster replace NAME first.",
    )
    .mandatory(),
    rule(
        Code::UnusedSuppression,
        "an unused suppression",
        "The comment suppresses a finding that does not exist or no longer exists. It could hide a later one. Remove it, or move it to the line of the finding or to the line above.",
    )
    .mandatory(),
    rule(
        Code::SuppressionWithoutReason,
        "a suppression without a reason",
        "Write `# seedbed: allow CODE REASON` at the end of the line of the finding, or on a line of its own above it. The reason helps later readers and is part of the reports.",
    )
    .mandatory(),
    rule(
        Code::UnknownSuppression,
        "a suppression of an unknown rule",
        "`seedbed explain` does not list the code after `# seedbed: allow`.",
    )
    .mandatory(),
    rule(
        Code::MandatoryRule,
        "a suppression of a mandatory rule",
        "Some rules cannot be suppressed, because the file or its objects would be unusable. Correct the finding.",
    )
    .mandatory(),
    rule(
        Code::TooManyFindings,
        "more findings than are shown",
        "The search ends after a thousand findings, so that no input can exhaust memory. Most of them probably have the same cause.",
    )
    .mandatory(),
    rule(
        Code::ProductLacksSection,
        "a section that the product lacks",
        "Reported with --dialect, and with --against for the queried product. LXD 5.0 has config, networks, storage_pools, profiles, projects and cluster; LXD also has storage_volumes, and Incus also has certificates and cluster_groups. All of them refuse a file with any other section.",
    ),
    rule(
        Code::ProductLacksField,
        "a field that the product lacks",
        "Reported with --dialect, and with --against for the queried product. Other releases refuse a file with fields such as storage and network of projects (current LXD) or project of profiles (Incus).",
    ),
    rule(
        Code::ProductLacksKey,
        "a configuration key that the product lacks",
        "Reported with --dialect, and with --against for the queried product. The key was added in a later release, or only one of LXD and Incus has it. The product refuses the object.",
    ),
    rule(
        Code::RemovedFromProduct,
        "an element that the product has removed",
        "Reported with --dialect, and with --against for the queried product. LXD 6 has removed trust passwords, and Incus never had them: members join with a token from `lxc cluster add NAME`, and clients are trusted by their certificate. MAAS, Candid and RBAC keys were removed as well.",
    ),
    rule(
        Code::SeedbedOnly,
        "an element that only Seedbed has",
        "Reported with --dialect, and with --against for the queried product. cluster.members and the members of pools and networks describe a whole cluster in one file. LXD and Incus need one file per member, with cluster.member_config for its own keys.",
    ),
    rule(
        Code::TwoProducts,
        "a file for two products at once",
        "Without --dialect a file may be written for Seedbed, LXD or Incus. This one combines elements that only one of them has with elements that only another one has. Seedbed accepts both: suppress the finding, or use --dialect seedbed if no other product reads the file.",
    ),
    rule(
        Code::DeviceMergeConflict,
        "a device with a possible merge conflict",
        "Reported with --dialect, and with --against for the queried product. LXD and Incus merge a preseed with the stored profile. Since LXD 4, `lxd init` writes network: NAME into eth0 of the profile default, and adding nictype and parent to it is refused. Seedbed replaces devices that it has declared itself.",
    ),
    rule(
        Code::ProductRefusesValue,
        "a value that the product refuses",
        "Reported with --dialect, and with --against for the queried product. The product has the key, but this value was added in a later release or belongs to another product. The product refuses the object.",
    ),
    rule(
        Code::UnknownTarget,
        "a target that the set does not have",
        "--only and --exclude select objects of the set by their keys, as plans show them, or by patterns such as network/*. This one matches no object, so it is probably misspelt.",
    )
    .mandatory(),
    rule(
        Code::ExcludedReference,
        "an exclusion that breaks a reference",
        "An object of the plan needs another one that does not exist yet and is excluded. Exclude both, or neither.",
    )
    .mandatory(),
    rule(
        Code::RevertCannotDelete,
        "an object that a revert cannot delete",
        "seedbed apply --revision deletes the objects that did not exist at that revision. This object has a user, or a member cannot remove it from its host. Nothing was changed.",
    )
    .mandatory(),
    rule(
        Code::StalePlan,
        "a stale saved plan",
        "A saved plan is applied exactly as it was reviewed, or not at all. An object that it changes or relies on has changed since then, or a member is offline: plan again.",
    )
    .mandatory(),
    rule(
        Code::Lockout,
        "a change that may cut members off",
        "The change affects an address of a member, its subnet, or the interface that carries it. With seedbed apply --confirm 60s the cluster rolls it back unless you confirm it.",
    )
    .mandatory(),
    rule(
        Code::HandEdits,
        "manual changes after the last apply",
        "seedbed apply --revision reverts only what applies have changed. Objects that were changed or deleted manually stay as they are; applying the manifest again restores them. A server that gives volumes no identity cannot tell a volume that was recreated by hand from the applied one.",
    )
    .mandatory(),
    rule(
        Code::UnknownVariable,
        "a variable that the set does not have",
        "A set with variables needs a value for each ${NAME} in its values. Give it with --var or --vars (for a source: source add --var), or write $${ for a literal ${.",
    ).mandatory(),
    rule(
        Code::InvalidVariable,
        "an invalid variable",
        "In a set with variables, ${ starts a name of letters, digits and _, and } ends it. Write $${ for a literal ${.",
    ).mandatory(),
    rule(
        Code::ReferenceNotAllowed,
        "a secret in a place that cannot keep it",
        "env:NAME, file:/path and exec:PROGRAM are supported for core.trust_password, of which the cluster stores only a hash, and for the values of instances and profiles, which are then masked. Other keys are stored as they are, so the cluster would contain the secret in plain text. The same holds for a variable with the name of a secret, in a value that plans would show.",
    ),
    rule(
        Code::UnreadableSecret,
        "a secret that cannot be read",
        "The environment variable, the file or the program of a reference gives no value on the machine that reads the set. A source runs programs only with --allow-exec, reads files only below its own directory and that of --secrets-dir, and reads variables only with --allow-env.",
    ),
    rule(
        Code::GrantBySource,
        "a permission that only users may grant to a source",
        "A committer to the repository of one source could otherwise run programs through another one. No source may grant permissions (raw, exec, secrets_dir, env), change the location of a source that has any, or accept more signers. Apply such a change yourself.",
    )
    .mandatory(),
    rule(
        Code::MissingGrant,
        "a key that needs a permission",
        "Keys, devices and objects that run programs, write files or grant access would give every committer to the repository root on every member. A source may declare them only after seedbed source add --allow-raw, or source set NAME --allow-raw. docs/reference/grants.md lists them.",
    )
    .mandatory(),
    rule(
        Code::VariablesDisabled,
        "a variable of a set without variables",
        "Without variables, ${NAME} would be stored as text. Probably --var or --vars is missing. In a preseed for `init` it is a warning, except in a secret. Texts with several lines are not checked, because scripts have their own variables; a plan still refuses to replace a secret by the name of its variable.",
    ),
    rule(
        Code::UnparsedSet,
        "a set of a source that could not be parsed",
        "The manifests of a source are parsed by a separate process with no privileges, little memory and little time. It ended early, at the named file: either the text needs more resources, or the process was killed. The last applied set stays in effect. A set that needs too many resources is read again when it changes or with seedbed source sync NAME; other failures are retried automatically.",
    )
    .mandatory(),
    rule(
        Code::AmbiguousInput,
        "an input that releases have read differently",
        "The warning names the reading that holds, and the spelling for each of the two. It concerns references in keys that are not listed under secrets, secrets that have left a manifest, and a name that one file of variables sets twice. Release a5b9871b stored such a reference as text.",
    ),
    rule(
        Code::UnreadDirectory,
        "a directory whose manifests are not read",
        "Seedbed does not follow links to directories, and does not fetch git submodules. A source, a controller and a site apply nothing then. An apply of paths takes the other manifests, unless it prunes. Copy the files, or list the directory in .seedbedignore.",
    )
    .mandatory(),
    rule(
        Code::ReferenceRead,
        "the file, variable or command that a reference reads",
        "A plan masks the value of a reference, so this note says where the value comes from. Check it before you apply a manifest of somebody else: the instance can read the value.",
    )
    .mandatory(),
    rule(
        Code::InvalidFile,
        "an invalid file of an instance",
        "A file has an absolute path and one of content, from and secret. from names a file of the set, relative to the manifest. A file has at most 64 KiB; an instance has at most 100 files, of 256 KiB together.",
    ),
    rule(
        Code::InvalidHealthCheck,
        "an invalid health check",
        "A health check has exactly one of exec, tcp and http. Its durations are at most 1h, and failures is from 1 to 100.",
    ),
    rule(
        Code::InvalidOrder,
        "an invalid order of starts",
        "after names at most 20 instances of the same project, which exist or are declared. In a cycle, no instance could start.",
    ),
    rule(
        Code::InvalidCount,
        "an invalid number of instances",
        "count is a number from 0 to 100. The instances are named NAME-1, NAME-2 and so on, so they cannot share a fixed address or an earlier name.",
    ),
    rule(
        Code::NoRollback,
        "a change that a rollback cannot undo",
        "With --rollback, a failed apply returns to the declarations before it. Deleted data and the root of a rebuilt instance return only if they are kept, and new instances and volumes stay.",
    )
    .mandatory(),
];
