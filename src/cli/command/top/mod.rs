//! `seedbed top`: the status of the cluster on the whole screen.

mod facts;
mod frame;
mod keys;
mod navigation;
mod page;

use std::pin::pin;

use tokio::signal::unix::SignalKind;
use tokio::sync::watch;

use self::facts::Poller;
use self::frame::Frame;
use self::navigation::{Navigation, Tab};
use super::status;
use crate::session::Session;
use crate::terminal::{self, Raw};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// Shows the cluster until the user leaves. Without a terminal it prints the status once.
///
/// # Errors
/// When the daemon does not answer at the start. Later that is shown, and it is asked again.
pub async fn run(session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    if !terminal::is_interactive() || screen.format.is_for_programs() {
        return status::once(&[], session).await;
    }
    session.hush();
    let mut poller = Poller::new(session);
    let (updates, mut facts) = watch::channel(Ok(poller.poll(false).await?));
    let wants_instances = watch::Sender::new(false);
    let mut polling = pin!(poller.run(updates, wants_instances.subscribe()));
    let mut resized = terminal::on(SignalKind::window_change())?;
    let mut terminated = terminal::on(SignalKind::terminate())?;
    let mut interrupted = terminal::on(SignalKind::interrupt())?;
    let _full_screen = FullScreen::enter(screen)?;
    let (mut typed, mut navigation) = (terminal::typed(), Navigation::default());
    while !navigation.has_quit {
        let frame = Frame::new(screen.data, terminal::size());
        let lines = frame.lines(&facts.borrow_and_update(), &mut navigation);
        screen.draw(&lines, frame.width)?;
        tokio::select! {
            bytes = typed.recv() => match bytes {
                Some(bytes) => keys::parse(&bytes).into_iter().for_each(|key| navigation.press(key)),
                None => break,
            },
            _ = facts.changed() => {}
            _ = resized.recv() => {}
            _ = terminated.recv() => break,
            _ = interrupted.recv() => break,
            () = &mut polling => break,
        }
        let is_wanted = navigation.tab == Tab::Instances;
        wants_instances.send_if_modified(|wants| std::mem::replace(wants, is_wanted) != is_wanted);
    }
    Ok(Exit::Done)
}

/// The terminal's alternate screen, without a cursor and without line wrap. All is as before when this is dropped.
struct FullScreen {
    screen: Screen,
    _raw: Raw,
}

impl FullScreen {
    fn enter(screen: Screen) -> Result<Self, Failure> {
        screen.write_exactly("\u{1b}[?1049h\u{1b}[?25l\u{1b}[?7l")?;
        Ok(Self { screen, _raw: Raw::enter() })
    }
}

impl Drop for FullScreen {
    fn drop(&mut self) {
        let _the_terminal_may_be_gone = self.screen.write_exactly("\u{1b}[?7h\u{1b}[?25h\u{1b}[?1049l");
    }
}
