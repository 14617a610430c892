//! Programs in containers, and what is left of them.

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

fn program(words: &[&str]) -> ExecRequest {
    ExecRequest { command: words.iter().map(|word| (*word).to_owned()).collect(), ..ExecRequest::default() }
}

fn in_terminal(words: &[&str]) -> ExecRequest {
    ExecRequest { terminal: Some(TerminalSize { columns: 81, rows: 25 }), ..program(words) }
}

#[tokio::test]
async fn a_program_has_its_user_directory_variables_and_exit_code() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let run = async |desired: ExecRequest| lab.exec("c1", desired).await;
    let as_user = ExecRequest {
        user: 33,
        group: 34,
        directory: Some("/var".to_owned()),
        environment: [("A".to_owned(), "b c\n=d".to_owned())].into(),
        ..program(&["sh", "-c", "id -u; id -g; pwd; echo \"$A $GREETING\"; exit 7"])
    };
    assert_eq!(run(as_user).await, ("33\n34\n/var\nb c\n=d it\n".to_owned(), 7));
    assert_eq!(run(program(&["pwd"])).await, ("/root\n".to_owned(), 0));
    let nowhere = ExecRequest { directory: Some("/nowhere".to_owned()), ..program(&["true"]) };
    let (text, code) = run(nowhere).await;
    assert!(text.contains("/nowhere") && code != 0, "{text} {code}");
    assert_eq!((run(program(&["no-such-program"])).await.1, run(program(&["/etc/passwd"])).await.1), (127, 126));
    let variables = run(program(&["env"])).await.0;
    let mut names: Vec<&str> = variables.lines().filter_map(|line| line.split('=').next()).collect();
    names.sort_unstable();
    assert_eq!(names, ["GREETING", "PATH", "container"], "nothing of the daemon's");
}

/// lxd#12381, lxd#772, lxd#753: programs in the background kept whoever waited, and the end of much output was lost.
#[tokio::test]
async fn what_runs_on_in_the_background_holds_nobody_and_no_output_is_lost() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let begun = std::time::Instant::now();
    assert_eq!(lab.sh("c1", "sleep 99 & echo x").await, ("x\n".to_owned(), 0));
    assert!(begun.elapsed() < Duration::from_secs(90));
    let much = "head -c 10000000 /dev/zero; echo end; exit 3";
    let (text, code) = lab.sh("c1", much).await;
    assert_eq!((text.len(), text.ends_with("\0end\n"), code), (10_000_004, true, 3));
    let (text, code) = lab.exec("c1", in_terminal(&["sh", "-c", "seq 100000; sleep 99 & exit 4"])).await;
    assert_eq!((text.lines().count(), text.ends_with("\r\n100000\r\n"), code), (100_000, true, 4));
}

#[tokio::test]
async fn a_program_reads_what_is_sent_and_sees_its_end() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let mut run = lab.host.containers.exec("c1", &program(&["wc", "-c"])).await.expect("it runs");
    let mut input = run.input;
    let send = async move {
        input.write_all(&vec![7; 3_000_000]).await.expect("written");
        drop(input);
    };
    let mut text = String::new();
    let (read, ()) = tokio::join!(run.output.read_to_string(&mut text), send);
    read.expect("read");
    assert_eq!((text.trim(), run.control.ended().await.expect("ended")), ("3000000", 0));
}

#[tokio::test]
async fn signals_reach_the_program_itself() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let ended = async |desired: ExecRequest, signal: i32| {
        let run = lab.host.containers.exec("c1", &desired).await.expect("it runs");
        run.control.signal(signal).await.expect("sent");
        run.control.ended().await.expect("ended")
    };
    assert_eq!(ended(program(&["sleep", "99"]), 15).await, 143);
    assert_eq!(ended(in_terminal(&["sleep", "99"]), 9).await, 137);
    let run = lab.host.containers.exec("c1", &program(&["true"])).await.expect("it runs");
    assert_eq!(run.control.ended().await.expect("ended"), 0);
    run.control.signal(15).await.expect("there is nobody any more");
    assert_eq!(run.control.signal(99).await.expect_err("refused").reason, "InvalidSignal");
}

#[tokio::test]
async fn a_terminal_has_its_size_its_keys_and_plain_line_ends() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let mut run = lab.host.containers.exec("c1", &in_terminal(&["sh"])).await.expect("it runs");
    assert!(run.errors.is_none());
    let mut observed = String::new();
    let mut until = async |run: &mut Execution, text: &str| {
        let mut block = [0; 4096];
        let mut found = String::new();
        while !found.contains(text) {
            let count = tokio::time::timeout(Duration::from_secs(90), run.output.read(&mut block)).await;
            let count = count.unwrap_or_else(|_| panic!("no {text:?} in {found:?}")).expect("read");
            assert_ne!(count, 0, "it ended after {found:?}");
            found += &String::from_utf8_lossy(&block[..count]);
        }
        observed += &found;
    };
    run.input.write_all(b"stty size\n").await.expect("written");
    until(&mut run, "25 81\r\n").await;
    run.control.resize(TerminalSize { columns: 100, rows: 30 }).expect("resized");
    run.input.write_all(b"sleep 0.1; stty size; sh -c 'echo u''p; exec sleep 99'\n").await.expect("written");
    until(&mut run, "30 100\r\nup\r\n").await;
    run.input.write_all(b"\x03").await.expect("written");
    // The shell throws away what is typed before it asks again.
    until(&mut run, "# ").await;
    run.input.write_all(b"echo $((40+2)); exit 5\n").await.expect("written");
    until(&mut run, "42\r\n").await;
    assert_eq!(run.control.ended().await.expect("ended"), 5);
    assert!(!observed.contains("\r\r\n"), "{observed:?}");
}

#[tokio::test]
async fn the_console_is_logged_and_can_be_attached_to() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let log =
        async |log| String::from_utf8_lossy(&lab.host.containers.log("c1", log).await.expect("read")).into_owned();
    let mut text = String::new();
    for _ in 0..9000 {
        text = log(ContainerLog::Console).await;
        if !text.is_empty() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(text, "it has begun\r\n");
    let mut console =
        lab.host.containers.console("c1", TerminalSize { columns: 80, rows: 24 }).await.expect("attached");
    let mut shown = String::new();
    let mut block = [0; 256];
    while !shown.contains("hello") {
        lab.sh("c1", "echo hello > /dev/console").await;
        let count = tokio::time::timeout(Duration::from_millis(300), console.output.read(&mut block)).await;
        shown += &String::from_utf8_lossy(&block[..count.map_or(0, |read| read.expect("read"))]);
    }
    lab.host.containers.clear_log("c1", ContainerLog::Console).await.expect("emptied");
    assert_eq!(log(ContainerLog::Console).await, "");
    assert_eq!(log(ContainerLog::Engine).await, "");
    console.control.signal(15).await.expect("sent");
    console.control.ended().await.expect("it is left");
    assert_eq!(lab.sh("c1", "true").await.1, 0, "the container goes on");
}

#[tokio::test]
async fn variables_arrive_unchanged_and_are_in_no_command_line() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let secret = uuid::Uuid::new_v4().to_string();
    for rest in ["", " \"a\" 'b' # \\", "\t$1 `id` ", "\r\n'$(id)'\nlxc.environment = GREETING=no\n"] {
        let value = format!("{secret}{rest}");
        let environment = [("GREETING".to_owned(), value.clone())].into();
        let script = "printf '%s.' \"$GREETING$SEEDBED_VARIABLES\"; read -r _";
        let desired = ExecRequest { environment, ..program(&["sh", "-c", script]) };
        let mut run = lab.host.containers.exec("c1", &desired).await.expect("it runs");
        let mut printed = vec![0; value.len() + 1];
        run.output.read_exact(&mut printed).await.expect("read");
        assert_eq!(String::from_utf8_lossy(&printed), format!("{value}."));
        assert_eq!(crate::process::Process::all_with(|line| line.contains(&secret)), []);
        run.input.write_all(b"\n").await.expect("written");
        assert_eq!(run.control.ended().await.expect("ended"), 0);
    }
    for (name, value) in [("A", "\0"), ("A\nlxc.cap.drop", "")] {
        let desired = ExecRequest { environment: [(name.to_owned(), value.to_owned())].into(), ..program(&["true"]) };
        assert_eq!(lab.host.containers.exec("c1", &desired).await.err().expect("refused").reason, "SettingRefused");
    }
}
