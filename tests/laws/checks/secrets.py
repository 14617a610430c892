"""Law 6. A marked value appears in no output that was not asked to show it."""

from ..violation import Violation

MARK = "hush-"


def stay_hidden(outputs):
    for origin, text in outputs:
        if MARK in text:
            yield Violation("secrets", f"`{origin}` shows a secret")
