# shellcheck shell=sh
# Sourced at the top of the checkout. It keeps the paths of this machine out of the programs that cargo builds afterwards.
crates=${CARGO_HOME:-$HOME/.cargo}
# Each registry and each mirror of one has a directory of another name.
cargo fetch --locked
for registry in "$crates"/registry/src/*; do
    RUSTFLAGS="${RUSTFLAGS:-} --remap-path-prefix=$registry=/crates"
    CFLAGS="${CFLAGS:-} -ffile-prefix-map=$registry=/crates"
done
export RUSTFLAGS="$RUSTFLAGS --remap-path-prefix=$PWD=/seedbed" CFLAGS="$CFLAGS -ffile-prefix-map=$PWD=/seedbed"
