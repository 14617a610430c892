"""Law 5. The command of a hint works as printed, ends the refusal, and loses nothing that the manifests keep."""

import re
from functools import partial

from ..violation import Violation

broken = partial(Violation, "hints")
COMMAND = re.compile(r"\bseedbed [a-z].*?(?=$|[,`(]|;(?! seedbed)| or | and | · )")
PLAIN_WORDS = re.compile(r"[a-z0-9 _./@:=;'-]+")
ONLY_SHOWS = re.compile(r"seedbed (plan|status|history|explain|info|get|drift)\b|.* (list|show)\b")


def command_of(refusal):
    """The first command of a refusal that changes something and has no placeholder."""
    for line in [refusal["message"], *refusal.get("help", [])]:
        for command in COMMAND.findall(line):
            if PLAIN_WORDS.fullmatch(command) and not ONLY_SHOWS.match(command):
                return command.strip()
    return None


def spares_kept_data(refusal, kept):
    """Judges the words of a refusal, since a person may follow advice that has no command."""
    advice = [refusal["message"], *refusal.get("help", [])]
    for key in kept:
        name = re.escape(key.rpartition("/")[2].partition("@")[0])
        if any(re.search(rf"seedbed [a-z ]*delete [a-z ]*{name}\b|{name}\b.*delete it by hand", it) for it in advice):
            yield broken(f"{refusal['code']} advises to delete {key}, whose data the manifests keep")


def name_the_server(text):
    """Hints in JSON, and below quoted lines of a manifest, are documented to lack the option."""
    for line in text.splitlines():
        for command in [] if line.lstrip().startswith("=") else COMMAND.findall(line):
            if "--remote" not in command:
                yield broken(f"the hint `{command}` lacks --remote")


def works(refusal, command, result):
    if result.code != 0:
        yield broken(f"the hint of {refusal['code']}, `{command}`, fails: {result.text.splitlines()[0]}")


def ends(refusal, command, remaining):
    if any(it["message"] == refusal["message"] for it in remaining):
        yield broken(f"the hint of {refusal['code']}, `{command}`, does not end the refusal")
