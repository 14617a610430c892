//! The interface for rules that only manifests are checked for: what LXD accepts and what will not work, alone or
//! together with the other objects of the set. A request for one object says nothing of the others.

use super::registry::Spot;
use super::tables::dialect::Product;
use seedbed_host::{Cidr, Family};
use seedbed_model::{Key, Place, Spec};

/// An object in a set of manifests, as the rules of its kind see it.
pub trait DeclaredObject {
    /// Its key.
    fn key(&self) -> &Key;

    /// Its spec as the manifest has it. It may not parse, which is reported already.
    fn spec(&self) -> &Spec;

    /// Whether it has an error already.
    fn has_error(&self) -> bool;

    /// The place of a part of the object in the text.
    fn place(&self, path: &[&str], spot: Spot) -> Place;

    /// Whether the set declares this object.
    fn has_other(&self, key: &Key) -> bool;

    /// Whether the set declares any object of this kind.
    fn has_kind(&self, kind: &str) -> bool;

    /// The subnet of a declared network, and its place.
    fn subnet_of(&self, network: &Key, family: Family) -> Option<(Cidr, Place)>;

    /// Whether the set is the file of a joining member, which takes what is missing from the cluster.
    fn is_joining(&self) -> bool;

    /// The product that the set is written for; `None` for Seedbed.
    fn product(&self) -> Option<Product>;
}
