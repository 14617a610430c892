//! Renders a plan as text.

use std::fmt::Write;

use super::change::{Action, FieldChange, MemberRow, PlannedChange, WAVE};
use super::headline::count_of;
use super::impact::effect::{restart_needed, used_by};
use super::impact::lockout::SAFE_APPLY_HINT;
use super::open_apply::planned_waves::PlannedWaves;
use super::report::{OfflineMember, Plan};
use super::rules::effective::is_instance;
use super::symbols::{NOTE, REFUSED, Style, WARNING, change_symbol, note_symbol};
use super::text_diff::{self, value};
use seedbed_kinds::instance::IMAGE_KEYS;
use seedbed_kinds::instance::service::order::unnumbered;
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Resource as _, directives};
use seedbed_model::{Code, Key, PlacementPolicy, natural_order, some_members};

/// With more refused changes than this, a reason that the change before has too is left out.
const REPEATED_ERRORS_MAX: usize = 3;

/// Options of the rendering.
pub struct RenderOptions<'a> {
    /// The heading, such as the name of the file.
    pub title: &'a str,
    /// The width in columns; longer lines are wrapped.
    pub width: usize,
    /// Applies the colour of a style to a text, or returns it unchanged.
    pub paint: &'a dyn Fn(Style, &str) -> String,
}

impl RenderOptions<'_> {
    /// Plain text, 100 columns wide.
    pub fn plain(title: &str) -> RenderOptions<'_> {
        RenderOptions { title, width: 100, paint: &|_, text| text.to_owned() }
    }

    fn paint(&self, style: Style, text: &str) -> String {
        (self.paint)(style, text)
    }
}

impl Plan {
    /// The plan as text: a heading, one or more lines for each change, and the objects that were left out.
    pub fn render(&self, options: &RenderOptions<'_>) -> String {
        let mut text = format!("{}  {}: {}\n", options.paint(Style::Strong, "Plan"), options.title, self.headline());
        text.push_str(&self.waves.as_ref().map(|waves| self.order(waves, options)).unwrap_or_default());
        let columns = Columns::of(&self.changes);
        let mut earlier_errors = String::new();
        let mut changes = self.changes.iter().peekable();
        while let Some(change) = changes.next() {
            let mut equal = Vec::new();
            while let Some(next) = changes.next_if(|next| self.is_folded_with(change, next, options)) {
                equal.push(&next.key);
            }
            // One cause, such as another owner, can refuse every object.
            let errors = errors(change, options);
            let is_repeated = errors == earlier_errors && self.summary.barred > REPEATED_ERRORS_MAX;
            text.push_str(&line(change, &columns, options));
            text.push_str(if is_repeated { "" } else { &errors });
            text.push_str(&self.below(change, options));
            text.push_str(&the_same_for(&equal, change, options));
            earlier_errors = errors;
        }
        // Warnings about lockouts are shown with their change.
        for note in self.notes.iter().filter(|note| note.code != Code::Lockout) {
            let (mark, style) = note_symbol(note);
            let _ = writeln!(text, "  {} {}", options.paint(style, mark), note.message);
        }
        if self.unchanged > 0 && !self.is_empty() {
            let unchanged = format!("  {} unchanged", count_of(self.unchanged, "object", "objects"));
            let _ = writeln!(text, "{}", options.paint(Style::Dim, &unchanged));
        }
        if !self.left_out.is_empty() {
            let left_out = format!("  {} left out", count_of(self.left_out.len(), "object", "objects"));
            let _ = writeln!(text, "{}", options.paint(Style::Dim, &left_out));
        }
        text
    }

    /// The lines below those with the values of a change.
    fn below(&self, change: &PlannedChange, options: &RenderOptions<'_>) -> String {
        let mut text = diffs(change, options);
        for consequence in self.consequences.iter().filter(|it| it.key == change.key) {
            let _ = writeln!(text, "      {} {}", options.paint(Style::Removed, WARNING), consequence.message);
        }
        text + &needed_by(change, options)
            + &usage(change, options)
            + &waits(change, &self.offline, options)
            + &cut_off(change, options)
    }

    /// Whether two numbered instances of one name get the same change. Their places in a rollout, and what is chosen for each,
    /// may differ.
    fn is_folded_with(&self, first: &PlannedChange, next: &PlannedChange, options: &RenderOptions<'_>) -> bool {
        let stem = unnumbered(&first.key);
        let is_plain = |change: &PlannedChange| change.barred.is_empty() && change.earlier_key().is_none();
        if !is_instance(&stem)
            || stem == first.key
            || stem != unnumbered(&next.key)
            || !is_plain(first)
            || !is_plain(next)
        {
            return false;
        }
        let shape = |change: &PlannedChange| {
            let mut general = change.clone();
            general.fields.retain(|field| !field.computed && field.path != WAVE);
            general.restarts.retain(|letter| !letter.is_ascii_digit());
            let details: Vec<String> = details(&general).into_iter().map(|detail| detail.text).collect();
            (general.action, details, self.below(&general, options).replace(&change.key.name, ""))
        };
        shape(first) == shape(next)
    }

    /// The order of the members in a rollout.
    fn order(&self, waves: &PlannedWaves, options: &RenderOptions<'_>) -> String {
        let order = format!("  in waves: {}", waves.shown());
        let at_once = match self.changes.len().saturating_sub(waves.objects.len()) {
            0 => String::new(),
            others => format!(", {} to all at once", count_of(others, "other change", "other changes")),
        };
        let stop = format!("{}{at_once}", waves.stop());
        match order.chars().count() + 2 + stop.chars().count() <= options.width {
            true => format!("{order}; {stop}\n"),
            false => format!("{order};\n            {stop}\n"),
        }
    }
}

impl FieldChange {
    /// The change in one line: `config.limits.cpu: 1 -> 2`. Secret values are not shown.
    pub fn shown(&self) -> String {
        transition(self)
    }

    /// Whether the field is part of a request to a member, such as how to stop. No manifest declares it.
    pub fn is_request(&self) -> bool {
        let field = self.path.field();
        field == "stop" || seedbed_kinds::data::is_request_field(field)
    }

    /// Whether a consequence of the change tells of the field.
    fn is_shown_elsewhere(&self) -> bool {
        self.is_request()
            || self.after.is_some() && [directives::RENAMED_FROM, directives::REBUILD].contains(&self.path.as_str())
    }
}

/// The line that names the further instances of a folded block, in their order.
fn the_same_for(keys: &[&Key], first: &PlannedChange, options: &RenderOptions<'_>) -> String {
    let number = |key: &Key| key.name.rsplit('-').next()?.parse::<usize>().ok();
    let mut names = Vec::new();
    for run in keys.chunk_by(|earlier, later| number(earlier).map(|number| number + 1) == number(later)) {
        match run {
            [first, _, .., last] => names.push(format!("{} to {}", first.name, last.name)),
            few => names.extend(few.iter().map(|key| key.name.clone())),
        }
    }
    if names.is_empty() {
        return String::new();
    }
    let has_wave =
        first.fields.iter().any(|field| field.path == WAVE) || first.restarts.contains(|it: char| it.is_ascii_digit());
    let turns = if has_wave { ", each in its turn" } else { "" };
    format!("    {}\n", options.paint(Style::Strong, &format!("the same for {}{turns}", names.join(", "))))
}

struct Columns {
    key: usize,
    variant: usize,
}

impl Columns {
    fn of(changes: &[PlannedChange]) -> Self {
        let widest = |of: fn(&PlannedChange) -> usize, max: usize| {
            changes.iter().map(of).filter(|width| *width <= max).max().unwrap_or(0)
        };
        Self {
            key: widest(|change| change.key.to_string().chars().count(), 40).max(16),
            variant: widest(|change| change.variant.chars().count(), "virtual-machine".len()),
        }
    }
}

fn line(change: &PlannedChange, columns: &Columns, options: &RenderOptions<'_>) -> String {
    let (symbol, style) = change_symbol(change);
    let key = format!("{:width$}", change.key.to_string(), width = columns.key);
    let variant = format!("{:width$}", change.variant, width = columns.variant);
    let indent = 4 + columns.key + 2 + if columns.variant > 0 { columns.variant + 2 } else { 0 };
    let mut head = format!("  {} {}", options.paint(style, symbol), options.paint(Style::Strong, &key));
    if columns.variant > 0 {
        let _ = write!(head, "  {}", options.paint(Style::Dim, &variant));
    }
    let details = details(change);
    let joined = details.iter().map(|detail| detail.text.as_str()).collect::<Vec<_>>().join(" · ");
    let fits_beside = indent + joined.chars().count() <= options.width;
    let is_change = matches!(change.action, Action::Update | Action::Recreate);
    let is_list = details.len() > 1 && (!fits_beside || is_change);
    if is_list {
        let mut text = format!("{}\n", head.trim_end());
        for detail in details {
            let _ = writeln!(text, "      {} {}", options.paint(detail.style, detail.symbol), detail.text);
        }
        return text;
    }
    format!("{head}  {joined}").trim_end().to_owned() + "\n"
}

struct Detail {
    symbol: &'static str,
    style: Style,
    text: String,
}

fn details(change: &PlannedChange) -> Vec<Detail> {
    let is_new = change.precondition.is_none();
    let is_omitted = |field: &FieldChange| match field.path.as_str() {
        "driver" | "type" => true,
        // The description that every project's default profile has.
        "description" => goes_with_its_project(&change.key),
        _ => false,
    };
    let declared = change
        .fields
        .iter()
        .filter(|field| !(field.computed || field.is_shown_elsewhere() || is_new && is_omitted(field)));
    let mut details: Vec<Detail> = declared.map(|field| detail(field, is_new)).collect();
    details.extend(chosen(&change.fields));
    let is_on_one = kinds::of(&change.key).is_some_and(|kind| kind.placement_policy() == PlacementPolicy::One);
    let placed = change.members.iter().filter(|row| is_new && is_on_one && row.fields.is_empty());
    details.extend(placed.map(|row| Detail { symbol: " ", style: Style::Dim, text: format!("on {}", row.member) }));
    // A member that only gets the object, like all others, needs no line of its own.
    details.extend(members(change.members.iter().filter(|row| !row.fields.is_empty()).collect(), is_new));
    let words = match change.action {
        Action::Resume if details.is_empty() => "defined already: create it",
        Action::Retry => "failed before: try again",
        Action::Adopt => "as declared: the manifest owns it from now on",
        Action::Update
            if details.is_empty()
                && (change.fields.iter().any(FieldChange::is_shown_elsewhere)
                    || !change.restarts.is_empty()
                    || !change.restart_needed.is_empty()) =>
        {
            ""
        }
        Action::Update if details.is_empty() && !change.members.is_empty() => "placed on one more member",
        Action::Update if details.is_empty() => "the same, stored in another form",
        Action::Delete if change.is_undone => "did not exist before",
        Action::Delete if goes_with_its_project(&change.key) => "deleted with the profiles of its project",
        Action::Delete => "no longer declared",
        _ => return details,
    };
    details.push(Detail { symbol: " ", style: Style::Dim, text: words.to_owned() });
    details
}

fn goes_with_its_project(key: &Key) -> bool {
    !key.project.is_default() && kinds::companion(&Project::key(key.project.as_str())).as_ref() == Some(key)
}

// Chosen values share one line, however many there are.
fn chosen(fields: &[FieldChange]) -> Option<Detail> {
    let word = |field: &FieldChange| match field.path.config_key() {
        Some(key) if key.starts_with(IMAGE_KEYS) => format!("{IMAGE_KEYS}* from the image"),
        Some(_) | None => new_value(field),
    };
    let mut words: Vec<String> = fields.iter().filter(|field| field.computed).map(word).collect();
    words.dedup();
    let text = format!("chosen: {}", words.join(", "));
    (!words.is_empty()).then_some(Detail { symbol: " ", style: Style::Dim, text })
}

fn detail(field: &FieldChange, is_new: bool) -> Detail {
    let (symbol, style) = match (&field.before, &field.after) {
        _ if is_new || field.is_masked() => ("~", Style::Changed),
        (None, _) => ("+", Style::Added),
        (_, None) => ("-", Style::Removed),
        (Some(_), Some(_)) => ("~", Style::Changed),
    };
    let (symbol, style) = if is_new || field.path == WAVE { (" ", Style::Dim) } else { (symbol, style) };
    Detail { symbol, style, text: if is_new { new_value(field) } else { transition(field) } }
}

/// A line for each member, or one for many members with the same change.
fn members(mut rows: Vec<&MemberRow>, is_new: bool) -> Vec<Detail> {
    const ALIKE_MAX: usize = 5;
    rows.sort_by_cached_key(|row| natural_order(row.member.as_str()));
    let each =
        |field: &FieldChange| if is_new || field.before.is_none() { new_value(field) } else { transition(field) };
    let line = |row: &&MemberRow| {
        let is_alike = |other: &&&MemberRow| other.offline == row.offline && other.fields == row.fields;
        let alike: Vec<_> = rows.iter().filter(is_alike).map(|other| &other.member).collect();
        let who = match alike.len() {
            ..=ALIKE_MAX => row.member.to_string(),
            _ => (*alike[0] == row.member).then(|| format!("{}:", some_members(alike)))?,
        };
        let fields: Vec<String> = row.fields.iter().map(each).collect();
        let (symbol, style) = if row.offline { (NOTE, Style::Unknown) } else { (" ", Style::Dim) };
        Some(Detail { symbol, style, text: format!("{who} {}", fields.join(" ")) })
    };
    rows.iter().filter_map(line).collect()
}

fn new_value(field: &FieldChange) -> String {
    let path = field.path.short();
    let value = if field.is_masked() { "(secret)".to_owned() } else { value(&field.path, field.after.as_deref()) };
    format!("{path}={value}")
}

fn transition(field: &FieldChange) -> String {
    if let (WAVE, Some(place)) = (field.path.as_str(), &field.after) {
        return format!("its files and its check change in wave {place}");
    }
    if field.is_masked() {
        return format!("{}: (changed)", field.path);
    }
    format!(
        "{}: {} -> {}",
        field.path,
        value(&field.path, field.before.as_deref()),
        value(&field.path, field.after.as_deref())
    )
}

fn diffs(change: &PlannedChange, options: &RenderOptions<'_>) -> String {
    text_diff::of(change).into_iter().fold(String::new(), |mut text, (tag, line)| {
        let style = match tag {
            similar::ChangeTag::Delete => Style::Removed,
            similar::ChangeTag::Insert => Style::Added,
            similar::ChangeTag::Equal => Style::Dim,
        };
        let _ = writeln!(text, "        {}", options.paint(style, &line));
        text
    })
}

/// The interruption and the users of the changed object.
fn usage(change: &PlannedChange, options: &RenderOptions<'_>) -> String {
    let stops = if change.restarts.is_empty() { String::new() } else { format!("restarts {}", change.restarts) };
    let parts = [stops, restart_needed(&change.restart_needed), used_by(&change.used_by)];
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    if parts.is_empty() {
        return String::new();
    }
    let style =
        if change.restarts.is_empty() && change.restart_needed.is_empty() { Style::Dim } else { Style::Changed };
    format!("{}\n", options.paint(style, &format!("        {}", parts.join("; "))))
}

/// The targets that need this object, which is no target itself.
fn needed_by(change: &PlannedChange, options: &RenderOptions<'_>) -> String {
    const NAMED_MAX: usize = 3;
    let named: Vec<String> = change.needed_by.iter().take(NAMED_MAX).map(Key::to_string).collect();
    let more = match change.needed_by.len() {
        0 => return String::new(),
        all if all > NAMED_MAX => format!(" and {} more", all - NAMED_MAX),
        _ => String::new(),
    };
    let text = format!("        included: needed by {}{more}", named.join(", "));
    format!("{}\n", options.paint(Style::Dim, &text))
}

/// The members that the change may cut off, and how to make it safely.
fn cut_off(change: &PlannedChange, options: &RenderOptions<'_>) -> String {
    let mark = options.paint(Style::Blocked, WARNING);
    let mut text = change.cuts_off.iter().fold(String::new(), |mut text, why| {
        let _ = writeln!(text, "      {mark} {why}");
        text
    });
    if !text.is_empty() {
        let _ = writeln!(text, "        {}", options.paint(Style::Dim, SAFE_APPLY_HINT));
    }
    text
}

/// The errors that prevent the whole plan.
fn errors(change: &PlannedChange, options: &RenderOptions<'_>) -> String {
    let anew = "it would have to be created again, with everything in it".to_owned();
    let anew = (change.action == Action::Recreate).then_some(anew);
    let mark = options.paint(Style::Blocked, REFUSED);
    change.barred.iter().cloned().chain(anew).fold(String::new(), |mut text, why| {
        let _ = writeln!(text, "      {mark} {why}");
        text
    })
}

fn waits(change: &PlannedChange, offline: &[OfflineMember], options: &RenderOptions<'_>) -> String {
    let mut text = String::new();
    for silent in offline.iter().filter(|silent| change.waits_for.contains(&silent.member)) {
        let since = match silent.silent_ms {
            Some(ms) => format!("has been silent for {} s", ms / 1000),
            None => "has not answered yet".to_owned(),
        };
        let then = match change.action {
            _ if change.is_blocked() => "defined now, created everywhere when it is back",
            Action::Delete => "it is deleted there when it is back",
            _ => "it changes there when it is back",
        };
        let mark = options.paint(Style::Unknown, NOTE);
        let _ = writeln!(text, "      {mark} {} {since}: {then}", silent.member);
    }
    text
}
