//! Uses every public item of the releases with its types. This module is a test of the compiler's: it fails by not compiling.

#![expect(dead_code, clippy::all, reason = "the code is generated, and only compiled")]

include!("../fixtures/0e951351/programs.txt");
include!("../fixtures/47866fb4/programs.txt");
include!("../fixtures/6b3c8e9a/programs.txt");
include!("../fixtures/a5b9871b/programs.txt");
include!("../fixtures/bc97785/programs.txt");
