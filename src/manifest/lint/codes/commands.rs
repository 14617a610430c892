//! The rules from SB220 on: what a command makes of a set, its variables and its secrets.

use super::{Rule, rule};
use seedbed_model::Code;

pub(super) const OF_COMMANDS: &[Rule] = &[
    rule(
        Code::NotInForce,
        "a part that is not put into force",
        "The command applies the rest, and does not call the result converged. A Seedbed cluster is formed by init --preseed, and one of LXD or Incus by apply --remote, if its members have a remote.",
    ).mandatory(),
    rule(
        Code::CannotJoin,
        "a server that cannot become a member",
        "Each member needs an address and a remote of its own. A server that joins must be standalone, of the same version, and empty, because a join erases it.",
    ).mandatory(),
    rule(
        Code::JoinEffect,
        "a side effect of a join",
        "A server that joins gets the configuration and the trust store of the cluster in place of its own, and creates all pools and networks of the cluster.",
    ).mandatory(),
    rule(
        Code::RemoteOfMember,
        "a remote for a member of Seedbed",
        "The remote of a member names an LXD or Incus server for apply --remote. A member of a Seedbed cluster joins with init --preseed.",
    ),
    rule(
        Code::BareVariable,
        "a variable without braces",
        "Only ${NAME} is replaced. $NAME is stored as it is written, and a plan does not show that where it masks the value.",
    ),
    rule(
        Code::Ciphertext,
        "a value that is still encrypted with SOPS",
        "Only {sops: FILE, key: KEY} is decrypted. Anywhere else the encrypted text would become the value, and every reader of the repository knows it. A whole file that the instance may decrypt by itself gets only a warning.",
    ),
    rule(
        Code::UnencryptedSecret,
        "a SOPS file with plain text",
        "The file that {sops: FILE} names, or a value in it, is not encrypted. Encrypt it before you commit it, and replace a secret that was committed.",
    )
    .mandatory(),
    rule(
        Code::UnlikeSource,
        "a plan that may differ from that of the source",
        "With --source, manifests are loaded with the variables and layers of that source. The finding names what the source would read or do differently.",
    )
    .mandatory(),
    rule(
        Code::AssumedState,
        "what a plan without a cluster assumes",
        "plan --base takes the earlier manifests to be in force, and what they name without declaring it to exist. Run seedbed plan without --base to compare with the cluster.",
    ).mandatory(),
    rule(
        Code::UndecidedChange,
        "a changed declaration whose effect only a cluster knows",
        "The declaration differs from the base, but the files do not decide what happens: an instance gets a member on which it may be already, for example. Run seedbed plan without --base to see the effect.",
    ).mandatory(),
    rule(
        Code::InvalidSite,
        "a site that cannot be used",
        "A site in .seedbed.yaml needs a name of its own and layers below that file, and its server must be the product that it names. Credentials, grants, signers, gates and addresses never come from that file, because whoever can commit could change them: give them as options.",
    ).mandatory(),
    rule(
        Code::SkippedFile,
        "a file that looks like a manifest and is not read",
        "In a directory, only files that end with .yaml or .yml in lower case are read. Rename the file if it is a manifest; JSON is valid YAML. Otherwise list it in .seedbedignore.",
    ).mandatory(),
    rule(
        Code::MissingCloudConfigHeader,
        "user data without the header of cloud-config",
        "cloud-init recognises the format of user data and vendor data by the first line. Without #cloud-config there, it ignores the text, and the instance starts without its users, packages and commands. A value that is only the name of a file is an error. Otherwise this is an advisory: --strict lets it pass, and --fail-on advisory does not.",
    ),
    rule(
        Code::UndeclaredAttachment,
        "an undeclared volume or ACL",
        "A disk, an interface or a rule names a volume or an ACL that the set does not declare, although it declares others. This works if that object exists already; otherwise the name is probably misspelt. This is an advisory.",
    ),
    rule(
        Code::IgnoredProject,
        "a project without networks of its own",
        "A project has its own networks, ACLs and address sets only with features.networks. Without that key, the object is created in the project `default`, and all such projects share it. This is an advisory.",
    ),
];
