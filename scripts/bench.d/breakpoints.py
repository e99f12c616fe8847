"""Notes which methods of the native executable run, by a breakpoint at the start of each that goes away when it is hit. x86-64 only."""
import bisect
import contextlib
import ctypes
import dataclasses
import os
import pathlib
import signal
import struct
import subprocess
import threading
from collections.abc import Iterator

SEIZE, INTERRUPT, CONTINUE, GET_REGISTERS, SET_REGISTERS, TRACE_CLONE = 0x4206, 0x4207, 7, 12, 13, 8
REGISTERS, PROGRAM, STACK = 27, 16, 19
STACK_SIZE = 16 * 1024
BREAKPOINT, CALL = 0xCC, b'\xe8'
# __WALL and __WNOTHREAD of wait(2): all that this thread traces, and no child of another thread.
TRACED = 0x40000000 | 0x20000000

libc = ctypes.CDLL(None, use_errno=True)
libc.ptrace.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p, ctypes.c_void_p]


@dataclasses.dataclass
class Process:
    """Where the executable is mapped, and the descriptor of the process's memory."""

    base: int
    memory: int


def methods(executable: pathlib.Path) -> dict[int, list[str]]:
    """Where each method begins, and its names. Methods with the same machine code are kept once."""
    section = next(line for line in run('readelf', '-SW', str(executable)) if ' __managedcode ' in line).split('__managedcode')[1].split()
    start, end = int(section[1], 16), int(section[1], 16) + int(section[3], 16)
    found: dict[int, list[str]] = {}
    for line in run('nm', '--defined-only', f'{executable}.dbg'):
        place, kind, name = line.split(' ', 2)
        if kind in ('t', 'T') and start <= int(place, 16) < end:
            found.setdefault(int(place, 16), []).append(name)
    return found


def run(*command: str) -> list[str]:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()


def ptrace(request: int, thread: int, data: object = None) -> None:
    if libc.ptrace(request, thread, None, data) != 0:
        raise OSError(ctypes.get_errno(), 'ptrace')


def registers(thread: int) -> 'ctypes.Array[ctypes.c_ulong]':
    values = (ctypes.c_ulong * REGISTERS)()
    ptrace(GET_REGISTERS, thread, values)
    return values


class Trace:
    """Follows running processes until they end. `seen` has the places of their methods in the order of their first run."""

    def __init__(self, executable: pathlib.Path, places: list[int], pids: list[int]) -> None:
        self.seen: dict[int, None] = {}
        self._places = sorted(places)
        self._processes = {pid: self._open(executable, pid) for pid in pids}
        some = self._processes[pids[0]]
        self._code = os.pread(some.memory, self._places[-1] + 1, some.base)
        self._is_set = threading.Event()
        threading.Thread(target=self._follow, daemon=True).start()
        if not self._is_set.wait(60):
            raise SystemExit('the breakpoints could not be set: this needs the right to use ptrace')

    @staticmethod
    def _open(executable: pathlib.Path, pid: int) -> Process:
        mapping = next(line for line in pathlib.Path(f'/proc/{pid}/maps').read_text().splitlines() if str(executable) in line)
        return Process(int(mapping.split('-')[0], 16), os.open(f'/proc/{pid}/mem', os.O_RDWR))

    # Only the thread that has seized a process may ask about it.
    def _follow(self) -> None:
        for pid, process in self._processes.items():
            self._set(pid, process)
        self._is_set.set()
        with contextlib.suppress(ChildProcessError):
            while True:
                thread, status = os.waitpid(-1, TRACED)
                with contextlib.suppress(ProcessLookupError, FileNotFoundError):
                    if os.WIFSTOPPED(status):
                        self._go_on(thread, 0 if status >> 16 else os.WSTOPSIG(status))

    def _set(self, pid: int, process: Process) -> None:
        threads = [int(thread) for thread in os.listdir(f'/proc/{pid}/task')]
        for thread in threads:
            ptrace(SEIZE, thread, TRACE_CLONE)
            ptrace(INTERRUPT, thread)
            os.waitpid(thread, TRACED)
            self.seen |= dict.fromkeys(self._waited_in(process, registers(thread)[STACK]))
        code = bytearray(self._code)
        for place in self._places:
            code[place] = BREAKPOINT
        os.pwrite(process.memory, code[self._places[0]:], process.base + self._places[0])
        for thread in threads:
            ptrace(CONTINUE, thread)

    def _waited_in(self, process: Process, stack: int) -> Iterator[int]:
        """The methods to which a thread will return. They have begun before the breakpoints were set."""
        words = os.pread(process.memory, STACK_SIZE, stack)
        for (word,) in struct.iter_unpack('<Q', words[:len(words) // 8 * 8]):
            index = bisect.bisect_right(self._places, word - process.base) - 1
            if 0 <= index < len(self._places) - 1 and os.pread(process.memory, 1, word - 5) == CALL:
                yield self._places[index]

    def _go_on(self, thread: int, passed: int) -> None:
        if passed == signal.SIGTRAP:
            process = next(process for pid, process in self._processes.items() if os.path.exists(f'/proc/{pid}/task/{thread}'))
            passed, values = 0, registers(thread)
            values[PROGRAM] -= 1
            place = values[PROGRAM] - process.base
            os.pwrite(process.memory, self._code[place:place + 1], values[PROGRAM])
            self.seen[place] = None
            ptrace(SET_REGISTERS, thread, values)
        ptrace(CONTINUE, thread, passed)
