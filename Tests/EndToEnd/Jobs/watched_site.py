"""A site whose pages can be edited, and which responds 304 as a web server does."""

import hashlib
import json

from harness import Site, ignareo, results

HTML = {"Content-Type": "text/html"}


def page(title, *links, extra=""):
    return f"<title>{title}</title><h1>{title}</h1>{extra}" + "".join(f'<a href="{link}"></a>' for link in links)


class WatchedSite(Site):
    """A page is a body, a response of `Site`, or a function of the request that returns either."""

    def __init__(self, pages, validators=True):
        self.pages, self.validators, self.statuses = pages, validators, []
        super().__init__(self.respond)

    async def respond(self, request):
        response = self.pages.get(request.path, 404)
        if callable(response):
            response = response(request)
        if hasattr(response, "__await__"):
            response = await response
        if isinstance(response, int):
            response = (response, "<h1>Error</h1>", HTML)
        status, body, headers = response if isinstance(response, tuple) else (200, response, HTML)
        if status == 200 and self.validators:
            tag = f'"{hashlib.sha256(body.encode() if isinstance(body, str) else body).hexdigest()[:16]}"'
            headers = {**headers, "ETag": tag}
            if request.headers.get("if-none-match") == tag:
                status, body, headers = 304, "", {"ETag": tag}
        self.statuses.append((request.path, status))
        return status, body, headers

    def job(self, command, *words, status=0, env=None):
        """Runs with `--cache`, where a word with a leading slash is a URL. Returns the results by path."""
        self.requests.clear()
        self.statuses.clear()
        words = [self.url + word if str(word).startswith("/") else word for word in words]
        self.done = ignareo(command, *words, "--cache", "cache", env=env)
        assert self.done.returncode == status, self.done.stderr
        if "-o" in words:
            with open(words[words.index("-o") + 1]) as output:
                found = map(json.loads, output.read().splitlines())
        else:
            found = results(self.done.stdout)
        return {result["id"].removeprefix(self.url): result for result in found}

    def changes(self, *words, **options):
        """By path, each `value.change` but `same`, or else the error's code."""
        found = self.job(*words, **options).items()
        changes = {path: row["value"]["change"] if "value" in row else row["error"]["code"] for path, row in found}
        return {path: change for path, change in changes.items() if change != "same"}

    def bodies(self):
        """The paths whose bodies the last job was sent."""
        return sorted(path for path, status in self.statuses if status == 200)
