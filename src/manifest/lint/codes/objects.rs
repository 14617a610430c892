//! Rules about single files and single objects: `SB0..`.

use crate::codes::{Rule, rule};
use seedbed_model::Code;

/// Ordered by code.
pub(super) const OF_OBJECTS: &[Rule] = &[
    rule(
        Code::InvalidObject,
        "an invalid object",
        "The object lacks a required field, or a field has the wrong type.",
    ).mandatory(),
    rule(
        Code::UnreadableFile,
        "a file cannot be read",
        "The path does not exist, its permissions forbid it, or it is not text in an encoding of YAML: UTF-8, or UTF-16 or UTF-32 with a byte-order mark.",
    ).mandatory(),
    rule(
        Code::NoManifest,
        "a directory without a manifest",
        "Directories are searched for files whose names end in .yaml or .yml, except hidden ones and those that a .seedbedignore excludes. An empty set is an error, because it is rarely intended.",
    ).mandatory(),
    rule(
        Code::FileTooLarge,
        "a file is too large",
        "A set may consist of any number of files, but the size of each file is limited, so that no input can exhaust memory.",
    ).mandatory(),
    rule(
        Code::InvalidYaml,
        "invalid YAML",
        "There is a syntax error at the marked place. The rest of the document was skipped; other documents and files were read.",
    ).mandatory(),
    rule(
        Code::TabIndentation,
        "a tab as indentation",
        "YAML allows only spaces as indentation. Most editors can insert spaces for tabs in .yaml files.",
    ).mandatory(),
    rule(
        Code::DuplicateKey,
        "a duplicate key",
        "LXD 3 and 4 took the last of two equal keys; later releases and Incus refuse them. Remove the wrong one.",
    ).mandatory(),
    rule(
        Code::TruncatedCertificate,
        "a truncated certificate",
        "Three dots in the first column end a YAML document, so a certificate whose middle was replaced by dots cannot be read. Paste the whole certificate, or name its file with cluster_certificate_path.",
    ).mandatory(),
    rule(
        Code::LostIndentation,
        "lost indentation",
        "Some terminals and chats remove leading spaces from pasted text, but YAML needs them for its structure.",
    ).mandatory(),
    rule(
        Code::InvalidAlias,
        "an invalid alias, or too many values",
        "An alias needs an anchor before it. A file may have 500,000 values, those that aliases repeat included, nested 64 deep.",
    ).mandatory(),
    rule(
        Code::UnusualEncoding,
        "unusual encoding",
        "Byte-order marks and Windows line ends are harmless for Seedbed, but may break other tools.",
    ),
    rule(
        Code::KeyNotText,
        "a key that is not text",
        "The usual cause is the braces of an unfilled template: YAML reads {{ name }} as a mapping whose key is a mapping.",
    ).mandatory(),
    rule(
        Code::InvalidIgnoreFile,
        "an invalid ignore file",
        "A .seedbedignore has the syntax of .gitignore: one pattern per line, `/` at the start anchors it to the directory of the file, `/` at the end matches only directories, and `!` includes files again. It applies to its directory and the ones below; the one in the working directory applies to all given directories.",
    )
    .mandatory(),
    rule(
        Code::UnknownKey,
        "an unknown configuration key",
        "No release of LXD or Incus has this key for this kind and driver. LXD up to 5.0.1 ignored unknown keys silently.",
    ),
    rule(
        Code::MemberKeyShared,
        "a member-specific key among shared ones",
        "The value of this key differs between members: write it under members: NAME:, or keep it in the file of its member.",
    ),
    rule(
        Code::SharedKeyOnMember,
        "a shared key among member-specific ones",
        "All members have the same value of this key: write it under config:.",
    ),
    rule(
        Code::WrongValueType,
        "a value of the wrong type",
        "The key needs a boolean, an integer, a size or one of the listed words.",
    ),
    rule(
        Code::InvalidName,
        "an invalid name",
        "Names become host names or parts of paths. The valid characters depend on the kind.",
    ),
    rule(
        Code::InvalidAddress,
        "an invalid address",
        "Addresses are written HOST:PORT, with brackets around IPv6. An address that other members connect to must not be a wildcard.",
    ),
    rule(
        Code::InvalidServerValue,
        "an invalid value of a server key",
        "The value is outside of the valid range.",
    ),
    rule(Code::VolatileInProfile, "a volatile key in a profile", "`volatile.*` and `image.*` keys belong to a single instance, so profiles cannot set them."),
    rule(
        Code::InvalidDevice,
        "an invalid device",
        "A device needs a type and only keys of that type, without contradictions.",
    ),
    rule(Code::IdleRestriction, "a restriction without effect", "These keys have an effect only together with `restricted: true`."),
    rule(
        Code::DefaultProjectFeature,
        "a feature of the default project",
        "Other projects share the objects of the default project, so its features cannot be changed.",
    ),
    rule(
        Code::UnknownDriver,
        "a storage pool without a known driver",
        "The supported drivers are dir, btrfs, zfs and lvm. Other drivers of LXD and Incus are valid, but a Seedbed cluster refuses the apply of such a pool.",
    ),
    rule(
        Code::InvalidSource,
        "an invalid source",
        "The driver determines the possible sources: a directory, a block device, a dataset or a volume group. Paths are absolute.",
    ),
    rule(
        Code::InvalidSize,
        "an invalid size",
        "Only pools in a loop file have a size, and each driver has a minimum. A dir pool uses the file system of its directory.",
    ),
    rule(
        Code::SystemVolumeGroup,
        "the volume group of the system",
        "Installers create a volume group of this name for the system. LXD refuses a group that is not empty, but only when the pool is created. Use another group or a disk, or set lvm.vg.force_reuse to share the group.",
    ),
    rule(
        Code::UnsupportedTag,
        "an unsupported tag",
        "Tags such as `!vault` and `!include` ask a program to replace the value. Preseed files do not support them: the text itself would become the value, even as a password.",
    ),
    rule(
        Code::MergeConflict,
        "an unresolved merge conflict",
        "Git has left both sides of a conflict in the file, between lines with `<<<<<<<`, `=======` and `>>>>>>>`. Keep one of them.",
    ).mandatory(),
    rule(
        Code::InvisibleCharacter,
        "invisible characters",
        "Text from web pages and chats often contains no-break spaces and zero-width characters. YAML treats them as letters, so a line may have another indentation, or a key another name, than it seems.",
    ).mandatory(),
    rule(
        Code::UnsupportedInInstance,
        "an unsupported part of an instance",
        "LXD or Incus has this key, device or type of device. This version stores it, but its containers do not have it. Where a container would be less safe without it, or would not work at all, it is refused.",
    ),
    rule(
        Code::IgnoredKey,
        "a key without effect",
        "LXD or Incus has this key of a server, a project, a storage pool or a volume, or it depends on a key that is not set. Seedbed stores it and does not act on it. `seedbed explain KEY` says what Seedbed does with a key.",
    ),
    rule(
        Code::InvalidBridgeName,
        "an invalid interface name of a network",
        "The interface of a network has its name: at most 15 characters, and no name of an existing interface.",
    ),
    rule(
        Code::ImmutableInPool,
        "an immutable part of a pool",
        "The driver and some keys of a pool are fixed after its creation, and its size can only grow. Seedbed never creates a pool with data again: create another pool and move the volumes.",
    ),
    rule(
        Code::InvalidSubnet,
        "an invalid address of a network",
        "The addresses, subnets and routes of a network must be valid and match each other.",
    ),
    rule(Code::InvalidRanges, "invalid ranges of a network", "DHCP ranges must be inside the network's subnet."),
    rule(
        Code::NumberOutOfRange,
        "a number of a network that is out of range",
        "The kernel limits MTUs, VLAN ids and similar numbers.",
    ),
    rule(
        Code::InvalidInterface,
        "an invalid interface",
        "External and parent interfaces need names that the kernel accepts.",
    ),
    rule(
        Code::InvalidDomainOrMac,
        "an invalid domain or MAC address",
        "DNS domains, MAC addresses and similar values have a fixed syntax.",
    ),
    rule(
        Code::UnsupportedInNetwork,
        "an unsupported network key",
        "LXD or Incus has this key. This version stores it, but its bridges do not support the feature.",
    ),
    rule(
        Code::HostNetworkInProject,
        "a host network in a project",
        "Interfaces of a host belong to no project, so these networks belong to the project `default`. A project with features.networks cannot have them.",
    ),
    rule(Code::ImmutableInNetwork, "a network that cannot be changed in place", "The change would need a new network."),
    rule(
        Code::UnsupportedKind,
        "an unsupported kind or type of object",
        "OVN networks need Open vSwitch and a control plane on every member, which this version does not manage. Its storage volumes hold files, begin empty, and are in dir, btrfs, zfs and lvm pools. Virtual machines, zones, load balancers and buckets can be declared only for LXD and Incus.",
    ),
    rule(
        Code::RefusedDnsmasq,
        "a refused dnsmasq setting",
        "raw.dnsmasq is read by a program that starts as root on every member. Settings that run programs, name files or directories, or change its user are refused, regardless of who writes them. This does not apply to LXD and Incus.",
    ),
    rule(Code::InvalidAclRule, "an invalid rule of a network ACL", "Ports need tcp or udp, ICMP numbers need ICMP, and the addresses of both sides need a family in common."),
    rule(Code::InvalidForward, "an invalid network forward", "Targets must be in the network's subnet, no port may be forwarded twice, and no member may lose its own port."),
    rule(Code::UnknownKind, "an unknown kind", "A newer version may have written the object. Upgrade this one."),
    rule(
        Code::ImpossibleChange,
        "an impossible change",
        "The value of this key is fixed after the creation of the object. Delete the object and create it again if no data would be lost.",
    ),
    rule(
        Code::UnknownReference,
        "a reference to an unknown object",
        "The object refers to another one that exists neither in the cluster nor in the set.",
    ),
    rule(
        Code::KeyWithoutMember,
        "a member-specific key without a member",
        "In a cluster of several members the key needs a member: write it under members: NAME:.",
    ),
    rule(
        Code::UnknownMember,
        "keys of an unknown member",
        "The set has keys for a member that is not in the cluster.",
    ),
    rule(
        Code::BeingRemoved,
        "an object that is being removed",
        "The members are still removing the object. Apply again after that.",
    ),
    rule(
        Code::MemberNotJoined,
        "a member that has not joined yet",
        "The set declares a member that has not joined. Its part of the objects is created when it joins.",
    ),
    rule(
        Code::OtherVersion,
        "a member with another version",
        "A member of the queried cluster runs another version than this program, so one of them may know keys that the other does not. Validate with the oldest version of the cluster.",
    ),
    rule(
        Code::OtherSource,
        "an object of another source",
        "Each object of a source has one owner: two sets of files that declare the same object would overwrite each other's changes forever. Change the object in the files of its owner, or take it over: seedbed adopt KEY --source NAME transfers it to a source, seedbed adopt KEY --release removes the owner, and seedbed apply --take-over takes over all declared objects.",
    )
    .mandatory(),
    rule(
        Code::TooManyDeletions,
        "too many deletions at once",
        "A source with prune deletes the objects that it has applied and no longer declares. A lost directory or a mistake in an overlay would look the same. A set that would delete more than max_deletes objects is therefore not applied at all. Restore the lost declarations, or allow more deletions: seedbed source set NAME --max-deletes N.",
    )
    .mandatory(),
    rule(
        Code::NotPruned,
        "an undeclared object that is not deleted",
        "A source deletes only objects that it owns and that are no longer needed. Objects stay while they have users, are protected, may contain data without having `delete: allow`, or are on an offline member. An empty set deletes nothing. Before a source deletes data, it waits until it can read all other sources. The source checks again with every sync.",
    )
    .mandatory(),
    rule(
        Code::InvalidWave,
        "an invalid wave of members",
        "--canary sets the order in which members take up a change: members (node1, or node1+node2 together), numbers and percentages, as in node1,1,50%. A number at the end repeats until every member is included.",
    )
    .mandatory(),
    rule(
        Code::ProjectRestriction,
        "a violated restriction of a project",
        "The project has restricted: true, so its profiles may contain only what its restricted.* keys allow: seedbed explain project.restricted lists them. Or its instances and volumes would together take more than its limits.* keys allow.",
    ),
    rule(
        Code::Unplaceable,
        "an object that no member can take",
        "The object lives on one member, or on some, and none of those that answer may have it: the message says why, member by member. Name a member under `members`, or change `scheduler.instance` of one.",
    ),
    rule(
        Code::Lost,
        "an object that is lost",
        "The object was on members that have left the cluster, and its data with them. It is not created again by itself, because that would hide the loss. Name a member under `members` to create it again, restore it from a backup, or delete it.",
    ),
    rule(
        Code::NoRootDisk,
        "an instance without a root disk",
        "The root of an instance is a volume in a storage pool, which a disk device with the path / names. Usually the profile `default` has one: seedbed explain device-disk.",
    ),
    rule(
        Code::Immovable,
        "an object that cannot move",
        "The object cannot leave its member now, and the message says why: for example, that member does not answer, or the object has data that cannot be moved. Name its present member under members, or leave members out.",
    ),
    rule(
        Code::LikelyRename,
        "a removal that looks like a rename or a move",
        "An instance or volume has left the manifests, and a new one has its name in another pool or project, or has the same declaration. With delete: allow, a declaration that differs only in config counts as the same. The new one would be empty, so nothing is applied, even with delete: allow. To keep the data, give the earlier name as renamed_from. To begin without the data, write an empty renamed_from. A manifest cannot move an object to another project; seedbed move --target-project moves an instance that no source declares. If the declarations differ more, this is only a warning. With prune: strict, every new object of the kind is refused, so remove the old one in an apply of its own. The same code tells whether a new object gets the kept data of a pruned one.",
    ).mandatory(),
    rule(
        Code::Held,
        "an object on hold",
        "While an object is on hold, no source changes or deletes it, and members do not repair its drift. The hold expires automatically, or ends at once with seedbed hold release KEY. The declarations of the source are applied after that. On LXD and Incus, a change that needs an evacuated member also waits.",
    ),
    rule(
        Code::CannotStart,
        "an instance that could not start",
        "Each instance that a change reaches is checked together with its profiles and networks. A change is refused when it would keep one from starting: an unsupported key or device, no root disk, another pool for the root, a missing volume, or an address outside of its network. Obstacles that an instance has already do not count, so it can be repaired step by step.",
    ).mandatory(),
    rule(
        Code::AddressClash,
        "an address of two instances",
        "Two instances have the same hwaddr, ipv4.address or ipv6.address on one network. On one member, the second would not start, or both would get the same lease. Instances that are declared on different members may share an address, because each member has a bridge of its own.",
    ),
    rule(
        Code::ApplyTooLarge,
        "an apply that is too large",
        "One entry of the log holds 8 MiB, with each changed object as it is stored and as it is declared. A larger apply is committed in parts, in the order of the dependencies; if it is interrupted, apply again. An apply with a rename, a move, a restart, --canary, --confirm or --rollback, and a saved plan, must fit into one entry.",
    ).mandatory(),
    rule(
        Code::ImpossibleRename,
        "a rename or a move that cannot be made",
        "An object with renamed_from takes over the one of that name, and a volume with another pool or member takes over its namesake. That is refused when the earlier object is still declared, when both exist, when several volumes could be meant, when an object of another manifest would still use the earlier name, and when an instance would be renamed and moved at once.",
    ).mandatory(),
    rule(
        Code::NotAdopted,
        "an object that the source does not own",
        "A source changes only what it has created and what a person has handed over, so that a commit cannot take an object by naming it. Hand one object over with seedbed adopt KEY --source NAME, or all that the files declare with seedbed apply PATH --source NAME. The server configuration, the members, the default project and default profiles need no adoption.",
    ).mandatory(),
    rule(
        Code::NotAppliedToLxd,
        "not applied to LXD or Incus",
        "Seedbed cannot do this through the API of LXD or Incus. docs/remotes.md lists what it manages there. Leave the object out with --exclude, or change it with the client of the server. If the server would refuse the changes in every order, split the commit as the hint says.",
    ).mandatory(),
    rule(
        Code::PartlyApplied,
        "an apply that has ended halfway",
        "LXD and Incus accept one change at a time, and a Seedbed cluster commits a large apply in parts. If such an apply fails, its earlier changes stay, and the error says how far it came. Remove the cause, and run the same apply again: it continues with the rest.",
    ).mandatory(),
    rule(
        Code::MemberStateUnknown,
        "a member whose state is unknown",
        "LXD and Incus cannot tell the keys and the instances of a member that is offline, and show them as empty. A plan leaves out what needs that member. An apply makes the other changes, waits for the member until its --timeout, and otherwise exits with 4.",
    ).mandatory(),
    rule(
        Code::SourceSuspended,
        "a source that a rollback suspends",
        "A rollback changes objects of this source, whose next round would undo that. The source stays suspended until seedbed source resume.",
    ).mandatory(),
    rule(
        Code::LeftBehind,
        "something that does not follow a move, a rename or a deletion",
        "Stored backups and network forwards stay on their member when an instance or a volume moves away. A snapshot whose configuration names a deleted object, or a volume on another member, can only be restored with seedbed restore --disk-only. An after that another manifest declares keeps the earlier name of a renamed instance.",
    ).mandatory(),
    rule(
        Code::PoolTooSmall,
        "a move into a pool without enough space",
        "The volumes and roots that move into a pool hold more than it has free. The apply is refused before an instance is stopped. If compression makes them fit, move them by hand.",
    ).mandatory(),
    rule(
        Code::OtherImage,
        "an adopted instance with another image",
        "The first declaration of an existing instance never rebuilds it, whichever image it names. seedbed rebuild replaces its root.",
    ).mandatory(),
    rule(
        Code::DefaultSourceOfLxd,
        "a pool in the state directory of LXD or Incus",
        "Dumps of LXD and Incus name the place that the server has chosen for a pool. If that path does not exist on a member, the pool is created in Seedbed's state directory. A pool that is there is never taken over. Leave source out to say the same.",
    ),
    rule(
        Code::UnreachableRule,
        "an ACL rule that never matches",
        "The order of rules does not matter: those that drop or reject go before those that allow. Packets that no rule matches are rejected by default, so an ACL needs no final rule for them.",
    ),
    rule(
        Code::LeftOver,
        "an object that has left the files of a source that does not prune",
        "The object stays as it is, and keeps its addresses and ports. Delete it by hand, or set `prune: true` for its site. To keep it without an owner: seedbed adopt --release KEY.",
    )
    .mandatory(),
];
