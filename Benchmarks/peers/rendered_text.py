"""Renders a JSON list of Markdown documents with markdown-it-py, and prints their texts as a reader sees them."""

import html
import importlib
import json
import re
import sys


def main() -> None:
    parser = importlib.import_module("markdown_it").MarkdownIt().enable(["table", "strikethrough"])
    rendered = [parser.render(document) for document in json.load(sys.stdin)]
    print(json.dumps([html.unescape(re.sub("<[^>]*>", "", page)) for page in rendered]))


if __name__ == "__main__":
    main()
