"""Reads the steps of a tutorial from its Markdown, and writes new output back.

Every code block is a console block. A command follows a prompt such as "root@site1# ", which names its machine, and continues
over here-documents and lines that end in a backslash. The lines up to the next prompt are its output.
The machine "both" stands for site1 and site2. An output line "…" stands for any number of lines.

Comments tell the test what a reader does not type:

  <!-- test: at MACHINE wait for COMMAND -->   repeats a read-only command until it succeeds
  <!-- test: at MACHINE run COMMAND -->        prepares what the page takes for granted
  <!-- test: include PAGE, HEADING -->         the steps of that section of another page, whose test compares their output
  <!-- test: stand-in -->                      the commands of the next block are not executed: stand_ins.py takes their place
  <!-- test: exit N -->                        the last command of the next block exits with N; all others exit with 0
  <!-- test: end -->                           the rest of the page is not read
"""
import re
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from pathlib import Path

PROMPT = re.compile(r"\w+@(\w+)[$#] (.+)")
HERE_DOCUMENT = re.compile(r"<<'?(\w+)'?")
DIRECTIVE = re.compile(r"<!-- test: (.+) -->")


class Failure(Exception):
    """The page is malformed, or the product does not behave as the page says."""


class Kind(Enum):
    TYPED = auto()
    STAND_IN = auto()
    WAIT = auto()
    PREPARATION = auto()


@dataclass
class Step:
    path: Path
    line: int
    section: str
    kind: Kind
    machine: str
    command: str
    output: list[str] = field(default_factory=list)
    exit_code: int = 0

    @property
    def place(self) -> str:
        return f"{self.path}:{self.line + 1}"

    @property
    def output_line(self) -> int:
        return self.line + self.command.count("\n") + 1


def read(path: Path) -> list[Step]:
    lines = path.read_text("utf-8").splitlines()
    steps: list[Step] = []
    section, kind, exit_code, at = "", Kind.TYPED, 0, 0
    while at < len(lines) and lines[at] != "<!-- test: end -->":
        line = lines[at]
        if line == "```console" and "```" in lines[at:]:
            end = lines.index("```", at)
            steps += read_block(path, lines[:end], at + 1, section, kind)
            steps[-1].exit_code = exit_code
            kind, exit_code, at = Kind.TYPED, 0, end
        elif line.lstrip().startswith(("```", "~~~")) or PROMPT.match(line.lstrip()):
            raise Failure(f"{path}:{at + 1}: the test would skip this: put commands between ```console and ```, without indentation")
        elif line.startswith("## "):
            section = line[3:]
        elif "<!--" in line:
            directive = found[1] if (found := DIRECTIVE.fullmatch(line)) else ""
            if directive == "stand-in":
                kind = Kind.STAND_IN
            elif found := re.fullmatch(r"exit (\d+)", directive):
                exit_code = int(found[1])
            elif found := re.fullmatch(r"at (\w+) (wait for|run) (.+)", directive):
                steps.append(Step(path, at, section, Kind.PREPARATION if found[2] == "run" else Kind.WAIT, found[1], found[3]))
            elif found := re.fullmatch(r"include (\S+), (.+)", directive):
                steps += read_section(path.with_name(found[1]), found[2])
            else:
                raise Failure(f"{path}:{at + 1}: unknown comment; {__file__} lists those that the test understands")
        at += 1
    if not steps:
        raise Failure(f"{path} has no commands")
    return steps


def read_section(path: Path, heading: str) -> list[Step]:
    steps = [step for step in read(path) if step.section == heading]
    if not steps:
        raise Failure(f"{path} has no commands under the heading '{heading}'")
    return [replace(step, kind=Kind.PREPARATION) if step.kind is Kind.TYPED else step for step in steps]


def read_block(path: Path, lines: list[str], start: int, section: str, kind: Kind) -> list[Step]:
    if start == len(lines) or not PROMPT.fullmatch(lines[start]):
        raise Failure(f"{path}:{start + 1}: a block must begin with a prompt that names the machine, such as 'root@site1# '")
    steps: list[Step] = []
    for at in range(start, len(lines)):
        if steps and is_unfinished(steps[-1].command):
            steps[-1].command += "\n" + lines[at]
        elif prompt := PROMPT.fullmatch(lines[at]):
            steps.append(Step(path, at, section, kind, prompt[1], prompt[2]))
        else:
            steps[-1].output.append(lines[at])
    if is_unfinished(steps[-1].command):
        raise Failure(f"{steps[-1].place}: the block ends within this command")
    return steps


def is_unfinished(command: str) -> bool:
    opened = HERE_DOCUMENT.search(command)
    return command.endswith("\\") or (opened is not None and not command.endswith("\n" + opened[1]))


def rewrite(path: Path, outputs: list[tuple[Step, list[str]]]) -> None:
    lines = path.read_text("utf-8").splitlines()
    for step, output in reversed(outputs):
        if step.path == path:
            lines[step.output_line:step.output_line + len(step.output)] = output
    path.write_text("\n".join(lines) + "\n", "utf-8")
