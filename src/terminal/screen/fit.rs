//! Fits tables to a terminal: drops empty columns and wraps long cells.

use super::palette::{columns, head, is_painted};

/// The blanks between two columns.
pub(super) const GAP: usize = 2;

/// No column shrinks below this width.
const COLUMN_MIN: usize = 10;

/// Which columns have content in any row.
pub(super) fn filled(columns: usize, rows: &[Vec<String>]) -> Vec<bool> {
    (0..columns).map(|column| rows.iter().any(|row| row.get(column).is_some_and(|cell| !cell.is_empty()))).collect()
}

/// The width that a cell needs on a terminal of `width`. Names and addresses stay whole, so that they can be copied,
/// unless they take more than half of it.
pub(super) fn least(cell: &str, width: usize) -> usize {
    match is_painted(cell) {
        true => cell.lines().map(columns).max().unwrap_or(0),
        false => cell.split_whitespace().map(columns).max().unwrap_or(0).min(width / 2),
    }
}

/// The widths of the columns with which they fit in `width`, if there are any: the widest columns shrink first.
pub(super) fn shares(wanted: &[usize], least: &[usize], width: usize) -> Option<Vec<usize>> {
    let mut shares = wanted.to_vec();
    let gaps = GAP * wanted.len().saturating_sub(1);
    while shares.iter().sum::<usize>() + gaps > width {
        let widest =
            (0..shares.len()).filter(|at| shares[*at] > least[*at].max(COLUMN_MIN)).max_by_key(|at| shares[*at])?;
        shares[widest] -= 1;
    }
    Some(shares)
}

/// Wraps a line of text. All its parts keep its indentation.
pub fn wrapped(line: &str, width: usize) -> Vec<String> {
    let text = line.trim_start_matches(' ');
    let indent = &line[..line.len() - text.len()];
    wrap(text, width.saturating_sub(indent.len())).split('\n').map(|part| format!("{indent}{part}")).collect()
}

/// Wraps a cell into lines of at most `width`: between words, and within one only if it is longer than a line.
///
/// A cell with colours is not wrapped, because a break would let them run on.
pub(super) fn wrap(cell: &str, width: usize) -> String {
    if columns(cell) <= width || is_painted(cell) {
        return cell.to_owned();
    }
    let lines: Vec<String> = cell.lines().flat_map(|line| wrap_line(line, width)).collect();
    lines.join("\n")
}

fn wrap_line(line: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in line.split_whitespace().flat_map(|word| pieces(word, width)) {
        let last = lines.last_mut().expect("there is a first line");
        let free = width.saturating_sub(columns(last));
        match columns(&word) {
            _ if last.is_empty() => last.push_str(&word),
            length if length < free => {
                last.push(' ');
                last.push_str(&word);
            }
            _ => lines.push(word),
        }
    }
    lines
}

fn pieces(word: &str, width: usize) -> Vec<String> {
    let (mut pieces, mut rest) = (Vec::new(), word);
    while let Some(first) = rest.chars().next() {
        // A letter that is wider than the line still has to go somewhere.
        let (piece, after) = rest.split_at(head(rest, width).len().max(first.len_utf8()));
        pieces.push(piece.to_owned());
        rest = after;
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_widest_columns_give_way() {
        assert_eq!(shares(&[5, 60, 8], &[0; 3], 40), Some(vec![5, 23, 8]));
        assert_eq!(shares(&[5, 6], &[0; 2], 40), Some(vec![5, 6]));
        assert_eq!(shares(&[30, 30], &[25, 0], 40), Some(vec![25, 13]));
        assert_eq!(shares(&[30, 30], &[0; 2], 12), None);
    }

    #[test]
    fn cells_are_cut_between_words() {
        assert_eq!(wrap("change network/br0: config.ipv4.address", 20), "change network/br0:\nconfig.ipv4.address");
        assert_eq!(wrap("aaaaaaaaaaaa b", 5), "aaaaa\naaaaa\naa b");
        assert_eq!(wrap("one\ntwo three", 5), "one\ntwo\nthree");
        assert_eq!(wrap("東京の倉庫", 5), "東京\nの倉\n庫");
        assert_eq!(wrap("東京", 1), "東\n京");
    }
}
