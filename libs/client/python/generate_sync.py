"""Writes conclave/_sync from conclave/_async. With --check, it only fails if that folder is out of date."""

import re
import sys
from pathlib import Path

PACKAGE = Path(__file__).parent / "conclave"
REPLACEMENTS = {
    r"\b(async|await) ": "",
    r"\bAsync(?=[A-Z])": "",
    r"\bAbstractAsyncContextManager\b": "AbstractContextManager",
    r"\basynccontextmanager\b": "contextmanager",
    r"\b__a(enter|exit)__\b": r"__\1__",
    r"\ba(close|iter_stream)\(": r"\1(",
    r"\bhandle_async_request\b": "handle_request",
    r"\b_asyncio\b": "_threads",
}


def generate() -> dict[str, str]:
    files = {}
    for source in (PACKAGE / "_async").glob("*.py"):
        text = source.read_text()
        for pattern, replacement in REPLACEMENTS.items():
            text = re.sub(pattern, replacement, text)
        files[source.name] = f"# Code generated from _async/{source.name}. DO NOT EDIT.\n{text}"
    return files


def main() -> None:
    folder, wanted = PACKAGE / "_sync", generate()
    present = {file.name: file.read_text() for file in folder.glob("*.py")}
    if "--check" in sys.argv and present != wanted:
        sys.exit(f"{folder} is out of date; run python3 {__file__}")
    for name in present.keys() - wanted.keys():
        (folder / name).unlink()
    for name, text in wanted.items() - present.items():
        (folder / name).write_text(text)


if __name__ == "__main__":
    main()
