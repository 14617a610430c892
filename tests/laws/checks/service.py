"""Law 13. After any way back, the service answers as before."""

from collections.abc import Iterator

from ..lab import Result
from ..violation import Violation


def answers_as_before(release: str, before: list[str], now: list[str]) -> Iterator[Violation]:
    if now != before:
        yield Violation("service", f"after the way back from {release}, the answers are {now}, not {before}")


def is_rolled_back(release: str, result: Result) -> Iterator[Violation]:
    if result.code != 1 or "was rolled back" not in result.text:
        yield Violation("service", f"{release} was not rolled back: exit {result.code}")
