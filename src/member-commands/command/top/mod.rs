//! `seedbed top`: the status of the cluster on the whole screen.

mod facts;
mod frame;
mod full_screen;
mod keys;
mod navigation;
mod page;

use std::pin::pin;

use crossterm::event::{Event, EventStream};
use futures_util::StreamExt as _;
use tokio::signal::unix::SignalKind;
use tokio::sync::watch;

use self::facts::Poller;
use self::frame::Frame;
use self::full_screen::FullScreen;
use self::navigation::{Navigation, Tab};
use super::status;
use crate::session::Session;
use crate::terminal;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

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
    let mut terminated = terminal::on(SignalKind::terminate())?;
    let mut interrupted = terminal::on(SignalKind::interrupt())?;
    let (mut hung_up, mut quit) = (terminal::on(SignalKind::hangup())?, terminal::on(SignalKind::quit())?);
    let mut full_screen = FullScreen::enter()?;
    let (mut events, mut navigation) = (EventStream::new(), Navigation::default());
    while !navigation.has_quit {
        full_screen.draw(|size| Frame::new(screen.data, size).lines(&facts.borrow_and_update(), &mut navigation))?;
        tokio::select! {
            event = events.next() => match event {
                Some(Ok(Event::Key(key))) if keys::is_interrupt(key) => break,
                Some(Ok(Event::Key(key))) => keys::pressed(key).for_each(|key| navigation.press(key)),
                Some(Ok(_resized)) => {}
                Some(Err(_)) | None => break,
            },
            _ = facts.changed() => {}
            _ = terminated.recv() => break,
            _ = interrupted.recv() => break,
            _ = hung_up.recv() => break,
            _ = quit.recv() => break,
            () = &mut polling => break,
        }
        let is_wanted = navigation.tab == Tab::Instances;
        wants_instances.send_if_modified(|wants| std::mem::replace(wants, is_wanted) != is_wanted);
    }
    Ok(Exit::Done)
}
