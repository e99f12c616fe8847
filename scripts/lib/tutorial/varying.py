"""What may differ between a page and a run. Everything else must be equal."""
import re

INVITATION = re.compile(r"cheops1-[\w-]{20,}")
INVITATION_ON_PAGE = "cheops1-…"
# A response waits only briefly for the other site, so on a busy machine kubectl adds a warning to a change. The page says so.
SLOW_REPLICA = re.compile(r"Warning: .*\bSite2\b")
OMISSION = "…"

MASKS = [(re.compile(pattern), mask) for pattern, mask in [
    (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?|\b\d\d:\d\d:\d\d\b", "TIME"),
    # What Kubernetes appends to the name of a Deployment's pod.
    (r"-[bcdf4-9]{6,10}-[a-z0-9]{5}\b", "-POD"),
    (r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b|\b[0-9a-f]{8,}\b", "ID"),
    (r"(?<![\w.])<?(\d+(\.\d+)? ?(ms|s|min|m))+\b", "DURATION"),
    # A link that has just come up may have no round trip yet.
    (r"\bdirect +- ", "direct  DURATION "),
    # Columns are as wide as their values.
    (r"(?<=\S) {2,}", "  "),
]]


def for_page(lines: list[str], on_page: list[str], changes: bool) -> list[str]:
    """With the invitation shortened, which has hundreds of characters, and without the lines that the page omits."""
    lines = [INVITATION.sub(INVITATION_ON_PAGE, line) for line in lines if not (changes and SLOW_REPLICA.match(line))]
    if OMISSION not in on_page:
        return lines
    before = on_page.index(OMISSION)
    after = len(on_page) - before - 1
    return [*lines[:before], OMISSION, *lines[max(before, len(lines) - after):]]


def masked(lines: list[str]) -> list[str]:
    for pattern, mask in MASKS:
        lines = [pattern.sub(mask, line) for line in lines]
    return lines
