"""Checks of the commands that a test cannot execute: they build for minutes, or need a package mirror or an SSH server."""
import re
import shlex
import subprocess
from collections.abc import Callable
from pathlib import Path

from page import Failure


def check(command: str, clone: Path, executable: Path) -> None:
    for pattern, stand_in in STAND_INS:
        if found := re.fullmatch(pattern, command):
            return stand_in(found, clone, executable)
    raise Failure(f"{__file__} has no check for this command")


def publish(found: re.Match[str], clone: Path, executable: Path) -> None:
    """The executable under test takes the place of the one that the script builds."""
    if "out/cheops" not in output_of(["cat", str(clone / found[0])]):
        raise Failure("the script does not build out/cheops")
    built = clone / "out" / "cheops"
    built.parent.mkdir()
    built.write_text(f'#!/bin/sh\nexec {shlex.quote(str(executable))} "$@"\n', "utf-8")
    built.chmod(0o755)


def copy(found: re.Match[str], clone: Path, executable: Path) -> None:
    """The page's steps for one host copy the same directory, and those are executed."""
    if not (clone / found[1] / "cheops").is_file():
        raise Failure(f"{found[1]} does not hold the executable")


def install(found: re.Match[str], clone: Path, executable: Path) -> None:
    for package in found[1].split():
        if output_of(["dpkg-query", "--show", "--showformat=${db:Status-Status}", package]) != "installed":
            raise Failure(f"the package {package} is not installed on this machine")


def forward(found: re.Match[str], clone: Path, executable: Path) -> None:
    """The machine with that address serves a web page at the far end of the tunnel."""
    for machine in Path("/run/netns").iterdir():
        there = ["ip", "netns", "exec", machine.name]
        if f" {found[2]}/" in output_of([*there, "ip", "address"]):
            if "<!doctype html>" not in output_of([*there, "curl", "-fsS", "-m", "30", "--compressed", f"http://{found[1]}/"]).lower():
                raise Failure(f"{machine.name} serves no web page at {found[1]}")
            return
    raise Failure(f"no machine has the address {found[2]}")


def output_of(command: list[str]) -> str:
    ran = subprocess.run(command, capture_output=True, text=True)
    if ran.returncode != 0:
        raise Failure(f"{shlex.join(command)}: {ran.stderr}")
    return ran.stdout


STAND_INS: list[tuple[str, Callable[[re.Match[str], Path, Path], None]]] = [
    (r"scripts/publish", publish),
    (r"scp -r (\S+) [\d.]+:", copy),
    (r"sudo apt-get install ([a-z0-9 -]+)", install),
    (r"ssh -N -L \d+:(\S+) ([\d.]+)", forward),
]
