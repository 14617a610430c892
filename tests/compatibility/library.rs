//! Names every public item of the releases. This module is a test of the compiler's: it fails by not compiling.

#![expect(unused_imports, reason = "the items are only named")]

macro_rules! item {
    ($($step:ident)::+) => {
        const _: () = { use $($step)::+ as _; };
    };
}

macro_rules! variant {
    ($($step:ident)::+: $($name:ident)+) => {
        const _: () = { use $($step)::+::{$($name as _),+}; };
    };
}

macro_rules! field {
    ($type:path: $($name:ident)+) => {
        const _: fn(&$type) = |value| { $(let _ = &value.$name;)+ };
    };
}

macro_rules! associated {
    ($type:path: $($name:ident)+) => {
        const _: fn() = || { $(let _ = <$type>::$name;)+ };
    };
}

include!("../fixtures/0e951351/library.txt");
include!("../fixtures/47866fb4/library.txt");
include!("../fixtures/6b3c8e9a/library.txt");
include!("../fixtures/a5b9871b/library.txt");
include!("../fixtures/bc97785/library.txt");

// A pattern does not follow `Deref`, as the access to a field does.
#[expect(clippy::unneeded_wildcard_pattern, reason = "naming the fields is the test")]
const _: fn(&seedbed::service::Server) = |server| {
    let seedbed::service::Server { replica: _, peers: _, host: _, operations: _, lifecycle: _, .. } = server;
};
