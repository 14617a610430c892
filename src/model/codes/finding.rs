//! The codes of findings. `seedbed explain` has the text of each.

use std::cmp::Ordering;
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

macro_rules! codes {
    ($($variant:ident = $text:literal,)+) => {
        /// The rule that a finding is about. The text of a code never changes and is never reused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Code {
            $(#[doc = $text] $variant,)+
            /// The code of another version, in an answer of a server or in a stored status.
            Unknown(UnknownCode),
        }

        impl Code {
            /// Every code of this version.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// The text that is stored and sent.
            pub fn as_str(&self) -> &str {
                match self {
                    $(Self::$variant => $text,)+
                    Self::Unknown(code) => code.as_str(),
                }
            }

            /// The code with this text; `None` for one that this version does not know.
            pub fn parse(text: &str) -> Option<Self> {
                match text {
                    $($text => Some(Self::$variant),)+
                    _ => None,
                }
            }
        }
    };
}

codes! {
    InvalidObject = "SB001",
    UnreadableFile = "SB002",
    NoManifest = "SB003",
    FileTooLarge = "SB004",
    InvalidYaml = "SB005",
    TabIndentation = "SB006",
    DuplicateKey = "SB007",
    TruncatedCertificate = "SB008",
    LostIndentation = "SB009",
    InvalidAlias = "SB010",
    UnusualEncoding = "SB011",
    KeyNotText = "SB012",
    InvalidIgnoreFile = "SB013",
    UnknownKey = "SB014",
    MemberKeyShared = "SB015",
    SharedKeyOnMember = "SB016",
    WrongValueType = "SB017",
    InvalidName = "SB018",
    InvalidAddress = "SB019",
    InvalidServerValue = "SB020",
    VolatileInProfile = "SB021",
    InvalidDevice = "SB022",
    IdleRestriction = "SB023",
    DefaultProjectFeature = "SB024",
    UnknownDriver = "SB025",
    InvalidSource = "SB026",
    InvalidSize = "SB027",
    SystemVolumeGroup = "SB028",
    UnsupportedTag = "SB029",
    MergeConflict = "SB030",
    InvisibleCharacter = "SB031",
    UnsupportedInInstance = "SB032",
    IgnoredKey = "SB033",
    InvalidBridgeName = "SB040",
    ImmutableInPool = "SB041",
    InvalidSubnet = "SB042",
    InvalidRanges = "SB043",
    NumberOutOfRange = "SB044",
    InvalidInterface = "SB045",
    InvalidDomainOrMac = "SB046",
    UnsupportedInNetwork = "SB047",
    HostNetworkInProject = "SB048",
    ImmutableInNetwork = "SB049",
    UnsupportedKind = "SB050",
    RefusedDnsmasq = "SB051",
    InvalidAclRule = "SB052",
    InvalidForward = "SB053",
    UnknownKind = "SB060",
    ImpossibleChange = "SB061",
    UnknownReference = "SB062",
    KeyWithoutMember = "SB064",
    UnknownMember = "SB065",
    BeingRemoved = "SB066",
    MemberNotJoined = "SB067",
    OtherVersion = "SB068",
    OtherSource = "SB069",
    TooManyDeletions = "SB070",
    NotPruned = "SB071",
    InvalidWave = "SB072",
    ProjectRestriction = "SB073",
    Unplaceable = "SB074",
    Lost = "SB075",
    NoRootDisk = "SB076",
    Immovable = "SB077",
    LikelyRename = "SB078",
    Held = "SB079",
    CannotStart = "SB080",
    AddressClash = "SB081",
    ApplyTooLarge = "SB082",
    ImpossibleRename = "SB083",
    NotAdopted = "SB084",
    NotAppliedToLxd = "SB085",
    PartlyApplied = "SB086",
    MemberStateUnknown = "SB087",
    SourceSuspended = "SB089",
    LeftBehind = "SB090",
    PoolTooSmall = "SB091",
    OtherImage = "SB092",
    DefaultSourceOfLxd = "SB093",
    UnreachableRule = "SB094",
    LeftOver = "SB095",
    UnknownField = "SB101",
    WrongFieldType = "SB102",
    MissingField = "SB103",
    InvalidWord = "SB104",
    OutputField = "SB105",
    ForeignFile = "SB106",
    EmptyFile = "SB107",
    SetTooLarge = "SB108",
    DuplicateDeclaration = "SB111",
    UnsupportedSection = "SB112",
    UndeclaredReference = "SB113",
    OverlappingSubnets = "SB114",
    OutsideSubnet = "SB115",
    DefaultWithoutRoot = "SB116",
    DisabledKey = "SB117",
    UnnamedMember = "SB120",
    InvalidCertificate = "SB121",
    OneLineCertificate = "SB122",
    ClusteringDisabled = "SB123",
    UnlistedMember = "SB124",
    SharedMemberAddress = "SB125",
    NoMemberAddress = "SB126",
    InternalKey = "SB127",
    DuplicateCertificate = "SB128",
    MissingCredentials = "SB129",
    PlaceholderSecret = "SB130",
    NameAsAddress = "SB131",
    TwoPasswords = "SB132",
    LoopbackAddress = "SB133",
    InvalidToken = "SB134",
    EmptyMemberConfig = "SB135",
    ClusterDiffers = "SB140",
    JoinerLacks = "SB141",
    MissingExtension = "SB142",
    ServerCannotCreate = "SB143",
    MemberNameTaken = "SB144",
    UnusedSuppression = "SB150",
    SuppressionWithoutReason = "SB151",
    UnknownSuppression = "SB152",
    MandatoryRule = "SB153",
    TooManyFindings = "SB160",
    ProductLacksSection = "SB170",
    ProductLacksField = "SB171",
    ProductLacksKey = "SB172",
    RemovedFromProduct = "SB173",
    SeedbedOnly = "SB174",
    TwoProducts = "SB175",
    DeviceMergeConflict = "SB176",
    ProductRefusesValue = "SB177",
    UnknownTarget = "SB180",
    ExcludedReference = "SB181",
    RevertCannotDelete = "SB182",
    StalePlan = "SB183",
    Lockout = "SB184",
    HandEdits = "SB185",
    UnknownVariable = "SB190",
    InvalidVariable = "SB191",
    ReferenceNotAllowed = "SB192",
    UnreadableSecret = "SB193",
    GrantBySource = "SB194",
    MissingGrant = "SB195",
    VariablesDisabled = "SB196",
    UnparsedSet = "SB197",
    AmbiguousInput = "SB198",
    UnreadDirectory = "SB199",
    ReferenceRead = "SB200",
    InvalidFile = "SB201",
    InvalidHealthCheck = "SB202",
    InvalidOrder = "SB203",
    InvalidCount = "SB204",
    NoRollback = "SB205",
    NotInForce = "SB220",
    CannotJoin = "SB221",
    JoinEffect = "SB222",
    RemoteOfMember = "SB223",
    BareVariable = "SB230",
    Ciphertext = "SB231",
    UnencryptedSecret = "SB232",
    UnlikeSource = "SB233",
    AssumedState = "SB240",
    UndecidedChange = "SB241",
    InvalidSite = "SB250",
    SkippedFile = "SB251",
    MissingCloudConfigHeader = "SB260",
    UndeclaredAttachment = "SB261",
    IgnoredProject = "SB262",
}

/// Codes have five bytes. A text is cut to this length, so that a code is copied like a number.
const UNKNOWN_BYTES_MAX: usize = 12;

/// The text of a code that this version does not know, padded with zeros.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct UnknownCode([u8; UNKNOWN_BYTES_MAX]);

impl UnknownCode {
    fn new(text: &str) -> Self {
        let length = text.floor_char_boundary(UNKNOWN_BYTES_MAX);
        let mut bytes = [0; UNKNOWN_BYTES_MAX];
        bytes[..length].copy_from_slice(&text.as_bytes()[..length]);
        Self(bytes)
    }

    fn as_str(&self) -> &str {
        str::from_utf8(&self.0).unwrap_or_default().trim_end_matches('\0')
    }
}

impl Code {
    /// The findings about names that the files do not declare. A server knows whether those exist.
    pub const UNDECLARED: [Self; 2] = [Self::UndeclaredReference, Self::UndeclaredAttachment];

    /// The code with this text, also if this version does not know it.
    pub fn read(text: &str) -> Self {
        Self::parse(text).unwrap_or_else(|| Self::Unknown(UnknownCode::new(text)))
    }

    /// Whether it is one of these.
    pub fn is_any(&self, codes: &[Self]) -> bool {
        codes.contains(self)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl Ord for Code {
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_str().cmp(other.as_str())
    }
}

impl PartialOrd for Code {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq<&str> for Code {
    fn eq(&self, text: &&str) -> bool {
        self.as_str() == *text
    }
}

impl Serialize for Code {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for Code {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|text| Self::read(&text))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_finding_keeps_its_json_with_a_known_and_with_an_unknown_code() {
        for (text, known) in [("SB014", Some(Code::UnknownKey)), ("SB999", None), ("X1000", None)] {
            let sent = json!({"code": text, "severity": "error", "message": "no", "note": "did you mean `a`?"});
            let finding: crate::Finding = serde_json::from_value(sent.clone()).expect("a finding");
            assert_eq!(Code::ALL.iter().copied().find(|code| *code == finding.code), known);
            assert_eq!(json!(finding.suggesting("a")), sent);
        }
        assert_eq!(Code::read(&"é".repeat(9)), "éééééé");
    }
}
