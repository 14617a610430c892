"""Every command and flag of the program is in a line that a history runs, or exempt for a reason."""

import ast
import os
import re
import subprocess
import tomllib
import unittest
from fnmatch import fnmatchcase
from pathlib import Path

from ..drive.commands import command
from ..drive.world import draft_of

LAWS = Path(__file__).parents[1]
EXEMPT = tomllib.loads(Path(__file__).with_name("commands.toml").read_text())["exempt"]
PATTERNS = [name for entry in EXEMPT for name in entry["names"]]
INVOCATION = re.compile(r'(?:\bseedbed|\{client\}|\bon "\$\w+") ([^;&|\n]*)')
VOLUME = {"type": "custom", "name": "v", "project": "default", "url": "/1.0/storage-pools/one", "target": "node1"}
# The lines that steps put together from parts.
COMPOSED = [
    *(f"seedbed {verb} {' '.join(draft_of('red'))}" for verb in ("plan", "apply", "watch")),
    *(command(verb, VOLUME) for verb in ("snapshot", "restore")),
    "seedbed profile set; seedbed profile unset; seedbed launch --profile",
]


def offered(completions):
    """The flags of each command, without the global ones. Aliases and mere groups of commands are left out."""
    words = {name: text.split() for name, text in re.findall(r'(\w+)\)\n\s+opts="(.*)"', completions)}

    def words_of(path):
        return words.get(re.sub("[ -]", "__subcmd__", path))

    def below(path):
        flags = {it for it in words_of(path) if it.startswith("--")} - set(words["seedbed"])
        children = [f"{path} {it}" for it in words_of(path) if words_of(f"{path} {it}")]
        if flags - {"--project", "--columns", "--sort", "--filter"} or not children:
            yield path.removeprefix("seedbed "), flags
        for child in children:
            yield from below(child)

    return dict(below("seedbed"))


def text_of(node):
    if isinstance(node, ast.JoinedStr):
        return "".join(map(text_of, node.values))
    if isinstance(node, ast.FormattedValue):
        return "{client}" if ast.unparse(node.value) == "client" else " _"
    return str(node.value) if isinstance(node, ast.Constant) else "_"


def lines_in(source):
    """The texts of a module, without its docstrings, and the commands that `command` and `ask` spell."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {it.value for it in nodes if isinstance(it, ast.Expr) and isinstance(it.value, ast.Constant)}
    for node in nodes:
        if isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in ("command", "ask"):
            yield " ".join(["seedbed", *map(text_of, node.args)])
        elif isinstance(node, ast.JoinedStr | ast.Constant) and node not in docstrings:
            yield text_of(node)


def commands_in_script(source):
    """A script of the sites, with each command on one line, and under the name of the program."""
    joined = re.sub(r"(?m)^#.*|\\\n", "", source)
    return re.sub(r'"\$PROGRAM"|\bin_checkout\b', "seedbed", joined)


def not_run(commands, lines):
    """Yields the commands that no line has, and the other flags of those that one has."""
    used = {}
    for rest in INVOCATION.findall("\n".join(lines)):
        name = max((it for it in commands if f"{rest} ".startswith(f"{it} ")), key=len, default=None)
        used.setdefault(name, set()).update(re.findall(r"--[\w-]+", rest))
    for name, flags in commands.items():
        yield from [f"{name} {it}" for it in sorted(flags - used[name])] if name in used else [name]


def covers(pattern, name):
    return fnmatchcase(name, pattern) or fnmatchcase(name.partition(" --")[0], pattern)


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        program = os.environ.get("PROGRAM", "target/debug/seedbed")
        cls.commands = offered(subprocess.check_output([program, "completions", "bash"], text=True))
        cls.lines = [line for file in LAWS.glob("drive/*.py") for line in lines_in(file.read_text())] + COMPOSED
        cls.lines += [re.sub(r"(?m)^#.*", "", (LAWS / it).read_text()) for it in ("lab.sh", "../lab/cluster.sh")]
        cls.lines += lines_in((LAWS / "../preseeds/write_back.py").read_text())
        cls.lines += [commands_in_script(file.read_text()) for file in LAWS.glob("../sites/*.sh")]

    def missing(self, commands):
        return [it for it in not_run(commands, self.lines) if not any(covers(pattern, it) for pattern in PATTERNS)]

    def test_every_command_and_flag_is_drawn(self):
        self.assertIn("--as", self.commands["kept restore"])
        self.assertEqual(self.missing(self.commands), [], "draw them, or give a reason in commands.toml")

    def test_a_new_command_or_flag_is_noticed(self):
        new = {"kept purge": set(), "kept restore": {"--as", "--force"}}
        self.assertEqual(self.missing(new), ["kept purge", "kept restore --force"])

    def test_every_exemption_is_needed_and_has_a_reason(self):
        names = list(not_run(self.commands, self.lines))
        self.assertEqual([pattern for pattern in PATTERNS if not any(covers(pattern, it) for it in names)], [])
        self.assertTrue(all(entry["reason"] for entry in EXEMPT))
