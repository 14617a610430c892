//! How the objects of a kind look on the command line.

use serde_json::Value;

use seedbed_kinds::{CellFormat, Column, Kind};
use seedbed_model::{PlacementPolicy, read_bool};
use seedbed_terminal::screen::Table;

/// The field that is the second word of `create`: the one that every object must have.
pub fn driver_field(kind: &dyn Kind) -> Option<&'static str> {
    kind.variants().filter(|variants| variants.default.is_none()).map(|variants| variants.field)
}

/// The field that `--type` sets.
pub fn type_field(kind: &dyn Kind) -> Option<&'static str> {
    kind.variants().filter(|variants| variants.default.is_some()).map(|variants| variants.field)
}

/// Whether the scheduler gives each object one member. Such an object is created from a source, and can run.
pub fn is_instance(kind: &dyn Kind) -> bool {
    kind.placement_policy() == PlacementPolicy::One
}

/// A list of objects as a table.
pub fn table(kind: &dyn Kind, objects: &[Value]) -> Table {
    let columns = kind.columns();
    let mut table = Table::new(columns.iter().map(|column| column.header));
    for object in objects {
        table.push(columns.iter().map(|column| cell(column, object)));
    }
    table
}

fn cell(column: &Column, object: &Value) -> String {
    let value = object.pointer(column.pointer).unwrap_or(&Value::Null);
    let text = value.as_str().unwrap_or_default();
    match column.form {
        CellFormat::Text => text.to_owned(),
        CellFormat::Capitals => text.to_uppercase(),
        CellFormat::Count => value.as_array().map_or(0, Vec::len).to_string(),
        CellFormat::YesNo => {
            let is_yes = value.as_bool().unwrap_or(read_bool(text) == Some(true));
            if is_yes { "YES" } else { "NO" }.to_owned()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_list_of_pools_has_the_columns_of_lxd() {
        let pool = json!({"name": "data", "driver": "zfs", "description": "", "used_by": ["/1.0/profiles/default"],
            "status": "Pending", "config": {}, "locations": ["node1"]});
        insta::assert_snapshot!(table(seedbed_kinds::find("storage-pool").expect("a kind"), &[pool]).boxed(), @r"
        +------+--------+-------------+---------+---------+
        | NAME | DRIVER | DESCRIPTION | USED BY |  STATE  |
        +------+--------+-------------+---------+---------+
        | data | zfs    |             | 1       | PENDING |
        +------+--------+-------------+---------+---------+
        ");
    }
}
