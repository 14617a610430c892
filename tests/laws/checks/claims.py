"""Laws 11 and 12. "Armed" and "good backup" hold when somebody acts on them."""

from functools import partial

from ..violation import Violation

not_armed = partial(Violation, "armed")
not_good = partial(Violation, "good-backup")


def standbys_take_over(before, after, moves):
    running = {(it.key, it.member) for it in after.hosts.containers}
    for old, (new, member) in moves.items():
        if after.stored.get(new, {}).get("location") != member:
            yield not_armed(f"{old} does not fail over to {member}")
        elif before.hosts.container(old) and (new, member) not in running:
            yield not_armed(f"{old} has failed over, and does not run on {member}")


def good_backup_restores(key, result, witnesses, restored):
    if result.code != 0:
        yield not_good(f"a new cluster cannot restore the good backup of {key}: {result.text}")
    elif not witnesses <= restored:
        yield not_good(f"the good backup of {key} lacks witnesses")
