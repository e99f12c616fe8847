"""Reads frames as the LAYOUT.md and ENTRIES.md files describe them, without any code of the product: the tests' expected values."""

import base64
import hashlib
import json
from typing import Any

Values = dict[str, Any]
LINK_KINDS = {
    1: "Heartbeat", 2: "Open", 3: "Data", 4: "Credit", 5: "Reset", 6: "BulkAcknowledgement", 7: "Message",
    16: "ControlAcknowledgement", 17: "Part", 18: "Backlog",
}
END, ACKNOWLEDGE, LAST_PART = 1, 16, 32
FLAGS = {END: "end", ACKNOWLEDGE: "acknowledge", LAST_PART: "last part"}
BUNDLE, BRIEF_SIZE = 0xCB, 10
APPEND, PROPOSE, FOUND, COMPARE, REMOVE_SITE, HAS_MET, REPORTED, REPLY = 3, 5, 11, 12, 15, 16, 20, 64


class Reader:
    def __init__(self, data: bytes) -> None:
        self.rest = data

    def take(self, size: int) -> bytes:
        if size > len(self.rest):
            raise ValueError("a frame ends too early: has a layout changed?")
        taken, self.rest = self.rest[:size], self.rest[size:]
        return taken

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "little")

    def id(self) -> str:
        return f"{self.number(16):032x}"

    def name(self) -> str:
        return self.take(self.number(1)).decode()

    def blob(self) -> bytes:
        return self.take(self.number(4))

    def text(self) -> str:
        return self.blob().decode()

    def texts(self) -> list[str]:
        return [self.text() for _ in range(self.number(4))]

    def key(self) -> list[str]:
        return [self.text(), self.text(), self.text()]


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]


def operation(read: Reader) -> list[Any]:
    return [
        read.id(), read.number(1), read.number(1), read.number(1), read.number(1), read.number(8), read.text(), read.key(),
        read.text(), read.text(), read.text(), digest(read.blob()), digest(read.blob()), read.blob().hex(), read.number(8),
        read.text(), read.texts(), [[read.text(), digest(read.blob())] for _ in range(read.number(4))],
    ]


def record(data: bytes) -> list[Any] | None:
    if not data:
        return None
    read = Reader(data[1:])
    fields = [
        read.number(1), read.key(), read.text(), Reader(read.blob()).id(), read.id(), read.number(8), read.number(4), read.text(),
        read.text(), read.texts(), [[read.text(), read.text()] for _ in range(read.number(4))],
    ]
    # A record of && ends with the index of its last operation.
    return fields + [Reader(data[-8:]).number(8)] if data[0] == 6 else fields


def entry(data: bytes) -> Values:
    """An entry's version and tag, and its fields in the order of ENTRIES.md. Its sealed parts come last."""
    read = Reader(data)
    version, tag = read.number(1), read.number(1)
    sealed = [[read.id(), read.number(1), digest(read.blob()), digest(read.blob())] for _ in range(read.number(1) if version >= 10 else 0)]

    def sameness() -> str:
        return read.text() if version > 1 else ""

    def answer() -> list[Any]:
        return [read.number(4), read.text(), read.text(), sameness()]

    def copy() -> list[Any]:
        # The recorded users have no groups, so it makes no difference whether a copy leaves them out.
        if version >= 5:
            read.number(1)
        return operation(Reader(read.blob()))

    def copies() -> list[Any]:
        return [copy() for _ in range(read.number(4))]

    fields: list[Any]
    match tag:
        case 1:
            fields = operation(read)
        case 2:
            fields = [read.id(), read.text(), read.number(1), answer(), read.text(), read.number(8)]
        case 3:
            fields = [read.id(), read.text(), read.number(1), answer()]
        case 4:
            fields = [read.id(), read.text(), read.text()]
        case 5:
            fields = [read.id(), read.text(), read.number(1), read.text(), read.text()]
        case 6:
            fields = [operation(read), read.texts(), read.number(1)]
        case 7:
            fields = [read.id(), read.key(), Reader(read.blob()).id(), read.texts(), read.number(8), record(read.blob())]
            fields += [read.text(), copies()]
        case 8:
            fields = [read.id(), read.key(), read.number(8)]
        case 9:
            fields = [read.text()]
        case 10:
            fields = [read.id(), read.key()]
        case 11:
            fields = [record(read.blob()), copies()]
        case 16:
            fields = [read.text(), [[read.id(), read.number(4), read.text(), sameness()] for _ in range(read.number(4))]]
        case 34:
            fields = [read.id(), read.key(), read.texts()]
        case _:
            raise ValueError(f"entries with the tag {tag} are new: teach frames.py and ReleasedFrameTests to read them")
    return {"version": version, "tag": tag, "fields": fields + sealed}


def founding(read: Reader) -> list[Any]:
    marks, count = read.number(1), read.number(1)
    return [marks, read.number(2), read.number(4), read.number(8), read.name(), [[read.name(), read.id()] for _ in range(count)]]


def group_body(kind: int, question: int, first: int, read: Reader) -> list[Any]:
    body: list[Any] = []
    while read.rest:
        if kind == APPEND:
            term, logged = read.number(8), Reader(read.blob())
            entry_kind, commit = logged.number(1), logged.number(8)
            data = entry(logged.rest) if entry_kind == 2 else founding(logged) if entry_kind == 3 else None
            body.append([term, entry_kind, commit, data])
        elif kind in (PROPOSE, REPORTED):
            body.append(entry(read.take(len(read.rest))))
        elif FOUND in (kind, question):
            body.append(founding(read))
        elif kind == COMPARE:
            body.append([read.id(), read.number(4), read.id(), read.number(8), read.number(8), read.number(8)])
        elif kind == HAS_MET and first == 0:
            body.append([read.name(), read.id()])
        elif question == REMOVE_SITE:
            body.append([[read.name() for _ in range(read.number(1))], read.take(read.number(2)).decode()])
        else:
            body.append(read.take(len(read.rest)).hex())
    return body


def shape_of(body: Any) -> set[str]:
    """The versions and tags of the entries in a body."""
    if isinstance(body, dict):
        return {f"entry {body['tag']} v{body['version']}"}
    return {shape for part in body for shape in shape_of(part)} if isinstance(body, list) else set()


def unbundle(message: bytes) -> list[bytes]:
    """The frames of a NATS message."""
    if message[0] != BUNDLE:
        return [message]
    read, found = Reader(message[1:]), []
    while read.rest:
        found.append(read.blob())
    return found


def bundles(sent: list[tuple[str, str, bytes]], each: int = 2) -> list[Values]:
    """The smallest few bundles of several frames, each with its frames."""
    found = sorted((message for _, _, message in sent if len(unbundle(message)) > 1), key=len)[:each]
    return [{"bytes": encode(message), "frames": [encode(frame) for frame in unbundle(message)]} for message in found]


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def select(sent: list[tuple[str, str, bytes]], each: int = 2) -> list[Values]:
    """Of the messages (sender, receiver, bytes), in the order in which they went, the first few frames of each shape with their values."""
    questions: dict[tuple[str, str, int], int] = {}
    counts: dict[str, int] = {}
    kept: list[Values] = []
    for sender, receiver, data in ((sender, receiver, frame) for sender, receiver, message in sent for frame in unbundle(message)):
        read = Reader(data[3:])
        kind, flags, _ = read.take(3)
        values: Values = {"header": [kind, flags, *(read.number(size) for size in (2, 4, 4, 4, 4, 8, 8, 8))]}
        shape = [LINK_KINDS[kind]] + [name for flag, name in FLAGS.items() if flags & flag]
        if flags & LAST_PART:
            pass  # Its payload is only the end of an opening or a message.
        elif kind == 1 and len(read.rest) == BRIEF_SIZE:
            values["brief"] = [read.number(1) == 1, read.number(5), read.number(4)]
            shape += ["brief"]
        elif kind == 1:
            values |= {"echo": [read.number(8), read.number(8)], "status": json.loads(read.rest)}
            shape += [name for name, value in values["status"].items() if value]
        elif kind == 2:
            values["opening"] = json.loads(read.blob())
            shape += [values["opening"]["service"], *values["opening"]]
        elif kind == 5:
            values["reset"] = [read.number(1), read.rest.decode()]
        elif kind == 7:
            group_kind = read.take(4)[1]
            header: list[Any] = [group_kind, read.number(4), read.id(), read.id(), *(read.number(8) for _ in range(5))]
            question = questions.get((receiver, sender, header[4]), 0) if group_kind == REPLY else 0
            if group_kind < REPLY:
                questions[sender, receiver, header[4]] = group_kind
            values |= {"group": header, "answers": question, "body": group_body(group_kind, question, header[5], read)}
            shape += [str(group_kind), *([f"to {question}"] if question else []), *(["body"] if values["body"] else [])]
            shape += sorted(shape_of(values["body"]))
            if group_kind == APPEND:
                shape += sorted({f"logged {logged[1]}" for logged in values["body"]})
        name = " ".join(shape)
        counts[name] = counts.get(name, 0) + 1
        if counts[name] <= each:
            kept.append({"shape": name, "values": values, "bytes": encode(data)})
    return kept
