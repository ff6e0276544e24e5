"""Extracts the main text of the files that standard input names, with trafilatura. Prints it and the CPU seconds."""

import importlib
import json
import sys
import time
from pathlib import Path


def main() -> None:
    extract = importlib.import_module("trafilatura").extract
    pages = [Path(path).read_text(errors="replace") for path in sys.stdin.read().splitlines()]
    start = time.process_time()
    texts = [extract(page, include_comments=False) or "" for page in pages]
    print(json.dumps({"seconds": time.process_time() - start, "texts": texts}))


if __name__ == "__main__":
    main()
