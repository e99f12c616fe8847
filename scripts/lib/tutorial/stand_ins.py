"""What takes the place of the two commands that a test cannot execute: one builds for minutes, the other needs an SSH server."""
import re
import subprocess
from pathlib import Path

from page import Failure

MACHINES = {"192.0.2.1": "site1", "192.0.2.2": "site2"}


def perform(command: str, machines: Path | None) -> None:
    if machines and command == "scripts/package amd64":
        # The script machines has run it for this processor, with --published and the executable under test.
        return
    if machines and (found := re.fullmatch(r"scp (\S+) ([\d.]+):(/\S+)", command)):
        return copy(machines, *found.groups())
    raise Failure(f"{__file__} has no stand-in for this command")


def copy(machines: Path, pattern: str, address: str, folder: str) -> None:
    files = list(machines.glob(pattern))
    if not files or address not in MACHINES:
        raise Failure(f"there is no file {pattern}, or no machine {address}")
    enter = machines / MACHINES[address] / "enter"
    for file in files:
        with file.open("rb") as content:
            subprocess.run([enter, "dd", f"of={folder}/{file.name}", "status=none"], stdin=content, check=True)
