"""An interactive shell on a pseudo-terminal, and the text that its screen shows."""
import os
import pty
import re
import select
import termios
import time

from page import Failure

COLUMNS = 132
COMMAND_SECONDS = 180
PROMPT = re.compile(rb"\x1e(\d+)\x1e")

SHELL = ["PS1=\x1e$?\x1e", "PS2=", "HISTFILE=", "TERM=xterm", "LANG=C.UTF-8", "TZ=UTC", "bash", "--norc", "--noediting"]


class Terminal:
    def __init__(self, enter: list[str]) -> None:
        """Like env, the command `enter` takes variables and a command, which it runs at the machine."""
        pid, self.descriptor = pty.fork()
        if pid == 0:
            termios.tcsetwinsize(0, (50, COLUMNS))
            modes = termios.tcgetattr(0)
            modes[3] &= ~termios.ECHO
            termios.tcsetattr(0, termios.TCSANOW, modes)
            os.execvp(enter[0], [*enter, *SHELL])
        self.read_to_prompt()

    def type(self, command: str) -> None:
        os.write(self.descriptor, command.encode() + b"\n")

    def read_to_prompt(self) -> tuple[int, list[str]]:
        """The exit code of the command that was typed, and what it leaves on the screen."""
        received, deadline = b"", time.monotonic() + COMMAND_SECONDS
        while not (prompt := PROMPT.search(received)):
            if not select.select([self.descriptor], [], [], max(0, deadline - time.monotonic()))[0]:
                raise Failure(f"no prompt within {COMMAND_SECONDS} s, after:\n{received.decode(errors='replace')}")
            try:
                received += os.read(self.descriptor, 65536)
            except OSError:
                raise Failure(f"the shell has exited, after:\n{received.decode(errors='replace')}") from None
        return int(prompt[1]), screen(received[:prompt.start()].decode())


def screen(text: str) -> list[str]:
    """The lines that remain when progress displays have overwritten themselves, without colours."""
    rows, row, column = [""], 0, 0
    for token in re.finditer(r"\x1b\[([0-9;?]*)([A-Za-z])|\x1b\].*?(?:\x07|\x1b\\)|\x1b[=>]|(.)", text, re.DOTALL):
        argument, control, character = token.groups()
        if character == "\r":
            column = 0
        elif character == "\n":
            row += 1
            rows += [""] * (row + 1 - len(rows))
        elif character:
            rows[row] = rows[row][:column].ljust(column) + character + rows[row][column + 1:]
            column += 1
        elif control == "A":
            row = max(0, row - int(argument or 1))
        elif control == "K":
            rows[row] = "" if argument == "2" else rows[row][:column]
        elif control == "J":
            rows[row:] = [rows[row][:column]]
        elif control not in (None, "m", "h", "l"):
            raise Failure(f"{__file__} does not know the escape sequence {token[0]!r}")
    return "\n".join(line.rstrip() for line in rows).rstrip().splitlines()
