//! Waiting until objects have converged: a bar on a terminal, plain lines elsewhere.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use super::session::{Session, failure};
use super::status_view::{COLUMNS_MAX, Row, StatusView, share};
use super::time_left::StepTimer;
use seedbed_model::{Key, Revision};
use seedbed_target::WaitEnd;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Screen, clipped};

/// Time limit of one long poll.
const POLL_LIMIT: Duration = Duration::from_millis(500);

/// Pause between two polls: a large manifest makes many entries in the log, and each reply has all of its objects.
const PAUSE: Duration = Duration::from_millis(20);

/// The wait ends when the rest has been blocked for this long, because it needs a member or a person.
const BLOCKED_MAX: Duration = Duration::from_secs(2);

/// The same once the cluster has lost touch with its leader. The load of the apply itself can cause that, and the next
/// leader has to connect to every member.
const DISRUPTED_MAX: Duration = Duration::from_secs(30);

/// A cluster of so many members is large.
const MANY_MEMBERS: usize = 10;

/// More objects than this are counted instead of named.
const NAMED_MAX: usize = 50;

/// The time between two questions for the long steps, for each [`MANY_MEMBERS`]: every member gets the question.
const STEPS_INTERVAL: Duration = Duration::from_millis(500);

/// Without a terminal, the time between two lines about a long step.
const STEP_LINE_INTERVAL: Duration = Duration::from_secs(5);

/// The most lines below the bar.
const OPEN_LINES_MAX: usize = 12;

/// How a wait ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    /// There is nothing left to do.
    Converged,
    /// What is left waits for a member to come back, or for a person.
    Blocked,
    /// The time limit has passed.
    TimedOut,
    /// The user pressed Ctrl-C.
    Interrupted,
}

/// The result of a wait.
#[derive(Debug)]
pub struct Followed {
    /// How it ended.
    pub ended: Ended,
    /// The status of the objects.
    pub view: StatusView,
    /// How long it took.
    pub elapsed: Duration,
}

/// What to wait for.
#[derive(Debug)]
pub struct Goal<'a> {
    /// The objects.
    pub keys: &'a [Key],
    /// The revision of the change: older states do not count.
    pub revision: Revision,
    /// How long to wait.
    pub limit: Duration,
}

/// Waits, and shows the progress.
///
/// # Errors
/// An error of the daemon.
pub async fn follow(goal: &Goal<'_>, session: &Session) -> Result<Followed, Failure> {
    let start = Instant::now();
    let mut reply = session.target().read(goal.keys).await.map_err(failure)?;
    let mut progress = Progress::new(session.screen, goal.keys.len());
    let mut blocked_since: Option<Instant> = None;
    let mut blocked_max = BLOCKED_MAX;
    let mut interrupt = std::pin::pin!(tokio::signal::ctrl_c());
    let ended = loop {
        let view = StatusView::of(&reply, goal.keys).without_shortfalls();
        let is_current = reply.revision >= goal.revision;
        if is_current && (goal.revision > Revision::default() || !view.is_converged()) {
            progress.show(&view);
        }
        blocked_since = if is_current && view.is_blocked() { blocked_since.or(Some(Instant::now())) } else { None };
        if is_disrupted(view.members.len(), view.silent.len(), view.outdated.is_some()) {
            blocked_max = DISRUPTED_MAX;
        }
        let left = goal.limit.saturating_sub(start.elapsed());
        if is_current && view.is_converged() {
            break Ended::Converged;
        } else if blocked_since.is_some_and(|since| since.elapsed() >= blocked_max) {
            break Ended::Blocked;
        } else if left.is_zero() {
            break if blocked_since.is_some() { Ended::Blocked } else { Ended::TimedOut };
        }
        tokio::time::sleep(PAUSE.min(left)).await;
        let revision = reply.revision;
        let next = async {
            progress.read_steps(&view, session).await;
            session.target().wait(goal.keys, revision, POLL_LIMIT.min(left)).await
        };
        tokio::select! {
            next = next => reply.update(next.map_err(failure)?),
            () = session.waits.ended(WaitEnd::OtherWork) => break Ended::TimedOut,
            _ = &mut interrupt => break Ended::Interrupted,
        }
    };
    progress.finish(ended);
    Ok(Followed { ended, view: StatusView::of(&reply, goal.keys).without_shortfalls(), elapsed: start.elapsed() })
}

/// Whether a cluster lacks its leader, or a large one lacks more members than usually fail together.
fn is_disrupted(members: usize, silent: usize, is_outdated: bool) -> bool {
    is_outdated || members >= MANY_MEMBERS && silent > members / 4
}

fn steps_interval(members: usize) -> Duration {
    STEPS_INTERVAL * u32::try_from(members.div_ceil(MANY_MEMBERS).max(1)).unwrap_or(u32::MAX)
}

/// The progress on the screen.
struct Progress {
    screen: Screen,
    bar: Option<ProgressBar>,
    shown: BTreeSet<Key>,
    shown_tenths: usize,
    total: usize,
    steps: StepTimer,
    steps_read: Instant,
    steps_named: Option<Instant>,
}

impl Progress {
    fn new(screen: Screen, total: usize) -> Self {
        Self {
            screen,
            bar: None,
            shown: BTreeSet::new(),
            shown_tenths: 0,
            total,
            steps: StepTimer::default(),
            steps_read: Instant::now(),
            steps_named: None,
        }
    }

    /// Asks for the long steps when that is due. The wait is right without them, so a failure is none.
    async fn read_steps(&mut self, view: &StatusView, session: &Session) {
        if self.screen.is_quiet
            || self.steps_read.elapsed() < steps_interval(view.members.len())
            || !view.is_in_progress()
        {
            return;
        }
        let mut steps = session.target().running_steps().await.unwrap_or_default();
        steps.retain(|step| view.rows.iter().any(|row| row.key == step.key));
        self.steps_read = Instant::now();
        self.steps.observe(steps, self.steps_read);
        if !self.screen.is_live && self.steps_named.is_none_or(|at| at.elapsed() >= STEP_LINE_INTERVAL) {
            for step in self.steps.all().filter(|step| step.left_s().is_some()) {
                self.screen.say(&step.line());
                self.steps_named = Some(self.steps_read);
            }
        }
    }

    /// The lines below the bar: one for each placement that is not done, long steps first.
    fn open_lines(&self, view: &StatusView) -> String {
        let (mut lines, mut others) = (Vec::new(), Vec::new());
        for row in &view.rows {
            for (member, cell) in row.open() {
                match self.steps.of(&row.key, member).filter(|_| cell.state.may_progress()) {
                    Some(step) => lines.push(step.line()),
                    None => others.push(format!("{} on {member}: {}  {}", row.key, cell.state.label(), cell.message)),
                }
            }
        }
        lines.append(&mut others);
        let room = match rustix::termios::tcgetwinsize(std::io::stdout()).map_or(0, |size| size.ws_row) {
            0 => OPEN_LINES_MAX,
            height => OPEN_LINES_MAX.min(usize::from(height / 2)),
        };
        if lines.len() > room {
            let more = lines.split_off(room).len();
            lines.push(format!("and {more} more"));
        }
        lines.iter().map(|line| format!("\n  {}", clipped(line.trim_end(), self.screen.width - 3))).collect()
    }

    fn show(&mut self, view: &StatusView) {
        let (placed, placements) = view.placements();
        let objects = view.converged();
        if self.screen.is_live && !self.screen.is_quiet {
            let width = self.screen.width;
            self.bar.get_or_insert_with(|| bar(width));
        }
        match &self.bar {
            Some(bar) => {
                bar.set_length(u64::try_from(placements + view.rows.len()).unwrap_or(u64::MAX));
                bar.set_position(u64::try_from(placed + objects).unwrap_or(u64::MAX));
                bar.set_message(self.open_lines(view));
                bar.set_prefix(format!("{objects}/{} objects · {placed}/{placements} placements", view.rows.len()));
            }
            None if self.total <= NAMED_MAX => self.name(view),
            None => self.count(objects),
        }
    }

    fn name(&mut self, view: &StatusView) {
        for row in view.rows.iter().filter(|row| row.is_converged) {
            if self.shown.insert(row.key.clone()) {
                self.screen.say(&line(row));
            }
        }
    }

    fn count(&mut self, objects: usize) {
        let tenths = objects * 10 / self.total.max(1);
        if tenths > self.shown_tenths {
            self.shown_tenths = tenths;
            self.screen.say(&format!("{objects}/{} objects converged", self.total));
        }
    }

    fn finish(&self, ended: Ended) {
        match &self.bar {
            Some(bar) if ended == Ended::Converged => bar.finish_with_message(""),
            // The echo of Ctrl-C has moved the cursor: the bar would stand there twice.
            Some(bar) if ended == Ended::Interrupted => bar.finish_and_clear(),
            Some(bar) => bar.abandon_with_message(""),
            None => {}
        }
    }
}

fn bar(width: usize) -> ProgressBar {
    let bar = ProgressBar::new(1);
    let style = ProgressStyle::with_template(match width {
        ..80 => "{prefix} · {seconds}{msg}",
        _ => "Applying  {bar:20.cyan/dim} {prefix} · {seconds}{msg}",
    });
    if let Ok(style) = style {
        let seconds = |state: &indicatif::ProgressState, out: &mut dyn std::fmt::Write| {
            let _ = write!(out, "{:.1} s", state.elapsed().as_secs_f64());
        };
        bar.set_style(style.progress_chars("█▓░").with_key("seconds", seconds));
    }
    bar.enable_steady_tick(Duration::from_millis(100));
    bar
}

/// The line for an object that has converged. Only the end of the whole apply says "Converged", which scripts look for.
fn line(row: &Row) -> String {
    if row.cells.len() > COLUMNS_MAX {
        return format!("{}  done  {}", row.key, share(row));
    }
    let members = row.cells.iter().map(|(member, cell)| format!("{member} {}", cell.state.label()));
    format!("{}  done  {}", row.key, members.collect::<Vec<_>>().join(" · ")).trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_election_or_a_wide_outage_of_a_large_cluster_extends_the_wait() {
        assert!(is_disrupted(3, 2, true), "no leader");
        assert!(is_disrupted(50, 30, false), "a new leader");
        assert!(!is_disrupted(50, 2, false), "dead members");
        assert!(!is_disrupted(3, 1, false), "a small cluster");
    }

    #[test]
    fn more_members_are_polled_for_their_steps_less_often() {
        assert_eq!([0, 3, 10, 50].map(|members| steps_interval(members).as_millis()), [500, 500, 500, 2500]);
    }
}
