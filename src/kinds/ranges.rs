//! Lists of ports and ranges of addresses, as ACLs and forwards write them.

use std::net::IpAddr;

use seedbed_host::{Cidr, IpRange, PortRange};

/// Reads `22, 8000-8100`, in this order.
pub fn ports(text: &str) -> Result<Vec<PortRange>, String> {
    let read = |item: &str| {
        let (first, last) = item.split_once('-').unwrap_or((item, item));
        let range = first.trim().parse().ok().zip(last.trim().parse().ok()).filter(|(first, last)| first <= last);
        range
            .ok_or_else(|| format!("`{}` is neither a port from 0 to 65535 nor a range such as 8000-8100", item.trim()))
    };
    text.split(',').map(read).collect()
}

/// Reads an address, a subnet or `FIRST-LAST`.
pub fn addresses(text: &str) -> Option<IpRange> {
    if let Ok(subnet) = text.parse::<Cidr>() {
        return Some((subnet.subnet().address, subnet.last()));
    }
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last): (IpAddr, IpAddr) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
    (first.is_ipv4() == last.is_ipv4() && first <= last).then_some((first, last))
}

/// The same values in sorted ranges that do not overlap.
pub fn merged<T: Copy + Ord>(mut ranges: Vec<(T, T)>) -> Vec<(T, T)> {
    ranges.sort();
    ranges.dedup_by(|next, kept| {
        let overlaps = next.0 <= kept.1;
        if overlaps {
            kept.1 = kept.1.max(next.1);
        }
        overlaps
    });
    ranges
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_ranges_become_one() {
        let read = ports("90, 1-10,5 - 7, 10-20,22").expect("ports");
        assert_eq!(merged(read), [(1, 20), (22, 22), (90, 90)]);
        for wrong in ["", "1,,2", "9-1", "-1", "http"] {
            assert!(ports(wrong).is_err(), "{wrong}");
        }
    }
}
