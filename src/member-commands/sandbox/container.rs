//! The container of a sandbox: the commands that a person would type, each shown and then run.

use std::path::Path;
use std::process::Stdio;
use std::time::Instant;

use super::member::SandboxMember;
use crate::duration;
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_linux::{Runner as _, ToolCommand, Tools};
use seedbed_model::{ShellWords, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// Imports an image on the first member, launches it from there on the second, runs a program in it, and deletes it. What the
/// machine lacks for that is said, and is no error.
///
/// # Errors
/// When one of the commands fails; it has said why.
pub async fn show(screen: Screen, image: &Path, members: &[SandboxMember]) -> Result<(), Failure> {
    let Some(first) = members.first() else { return Ok(()) };
    screen.say("");
    if let Some(lack) = lack(first).await {
        screen.say(&format!("No container is shown: {lack}."));
        return Ok(());
    }
    let (begun, target) = (Instant::now(), members.get(1).unwrap_or(first).name.as_str());
    for words in [
        &[Image::WORDS.noun, "import", &image.to_string_lossy(), "--alias", "demo"][..],
        &["launch", "demo", "c1", "--target", target],
        &["exec", "c1", "--", "ps"],
        &["delete", "c1", "--force"],
    ] {
        type_in(screen, first, words).await?;
    }
    screen.say(&format!("From an image file to a container and back in {}", duration::show(begun.elapsed())));
    Ok(())
}

/// Ends the containers of a member, which outlive its daemon.
pub async fn end_all(member: &SandboxMember) {
    let (Some(namespace), all) = (&member.namespace, member.state_dir.join("containers")) else { return };
    for container in std::fs::read_dir(&all).into_iter().flatten().flatten() {
        let (all, name) = (all.to_string_lossy(), container.file_name());
        let words =
            ["netns", "exec", namespace, "lxc-stop", "--kill", "--lxcpath", &all, "--name", &name.to_string_lossy()];
        let _may_have_stopped = Tools.run(ToolCommand::new("ip", words)).await;
    }
}

/// Detaches the loop devices of a member's pools, which outlive its daemon.
pub async fn detach_pools(member: &SandboxMember) {
    for file in std::fs::read_dir(member.state_dir.join("disks")).into_iter().flatten().flatten() {
        let list = ToolCommand::new("losetup", ["-n", "-O", "NAME", "-j", &file.path().to_string_lossy()]);
        for device in Tools.run(list).await.unwrap_or_default().stdout.split_whitespace() {
            let _may_be_detached = Tools.run(ToolCommand::new("losetup", ["--detach", device])).await;
        }
    }
}

/// What the machine lacks to run containers.
pub async fn lack(member: &SandboxMember) -> Option<&'static str> {
    if member.namespace.is_none() {
        return Some("that needs root, and real hosts");
    }
    let engine = Tools.run(ToolCommand::new("lxc-start", ["--version"])).await;
    engine.is_err().then_some("that needs the package lxc")
}

/// Shows a command, and runs it on a member.
pub async fn type_in(screen: Screen, member: &SandboxMember, words: &[&str]) -> Result<(), Failure> {
    let shown = suggest!("{}", ShellWords::each(words)).plain();
    screen.say(&format!("{}# {shown}", member.name));
    let doing = format!("run `{shown}` on {}", member.name);
    let failed = |cause: std::io::Error| Failure::because(doing.clone(), &cause);
    let mut command = tokio::process::Command::new(std::env::current_exe().map_err(failed)?);
    command.args(words).env("SEEDBED_DIR", &member.state_dir).kill_on_drop(true);
    // Standard output has the data of the sandbox itself.
    let status = command.stdin(Stdio::null()).stdout(std::io::stderr()).status().await.map_err(failed)?;
    status.success().then_some(()).ok_or_else(|| Failure::new(Exit::Failed, format!("{doing}: {status}")))
}
