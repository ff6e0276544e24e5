"""An S3 in memory, with the kinds of conditional writes that compatible servers have."""

import email.utils
import hashlib
import urllib.parse
import uuid

from download_servers import Handler, Server, s3_error

DIALECTS = ["aws", "501", "400", "ignored", "unquoted", "create-only", "never-matches", "404"]


class DialectS3(Server):
    def __init__(self, dialect="aws"):
        super().__init__(DialectHandler)
        self.dialect = dialect
        # By path: the body and the headers.
        self.objects = {}
        self.written = {}
        self.uploads = {}
        # The headers of each request that tried to make an object visible.
        self.commits = []
        # Sees each request first, and may return a status with a body.
        self.intercept = lambda _: None

    def refusal(self, headers, etag):
        match, is_new = headers["If-Match"], headers["If-None-Match"]
        if self.dialect == "ignored" or not (match or is_new):
            return None
        if self.dialect == "501" or (self.dialect == "create-only" and match):
            return s3_error(501, "NotImplemented")
        if self.dialect == "400":
            return s3_error(400, "InvalidArgument")
        if self.dialect == "404" and not etag:
            return s3_error(404, "NoSuchKey")
        expected = {"unquoted": etag.strip('"'), "never-matches": None}.get(self.dialect, etag)
        return s3_error(412, "PreconditionFailed") if (etag if is_new else match != expected) else None


class DialectHandler(Handler):
    def serve(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        path, _, query = self.path.partition("?")
        if response := self.server.intercept(self):
            self.respond(*response)
        elif self.command == "HEAD" and path in self.server.objects:
            content, headers = self.server.objects[path]
            self.head(
                200, {"Last-Modified": self.server.written.get(path, ""), **headers, "Content-Length": len(content)}
            )
        else:
            self.respond(*((404,) if self.command == "HEAD" else self.write(path, query, body)))

    def write(self, path, query, body):
        kept = ("x-amz-meta", "content-type", "content-encoding")
        headers = {name.lower(): value for name, value in self.headers.items() if name.lower().startswith(kept)}
        upload = dict(urllib.parse.parse_qsl(query)).get("uploadId", uuid.uuid4().hex)
        if query == "uploads=":
            self.server.uploads[upload] = bytearray(), headers
            return 200, f"<UploadId>{upload}</UploadId>".encode()
        if "partNumber" in query:
            self.server.uploads[upload][0].extend(body)
            return (200,)
        if self.command != "DELETE":
            self.server.commits.append(self.headers)
            if refusal := self.server.refusal(
                self.headers, self.server.objects.get(path, (b"", {}))[1].get("etag", "")
            ):
                return refusal
            body, headers = self.server.uploads.get(upload, (body, headers))
            self.server.objects[path] = bytes(body), headers | {"etag": f'"{hashlib.md5(body).hexdigest()}"'}
            self.server.written[path] = email.utils.formatdate(usegmt=True)
        self.server.uploads.pop(upload, None)
        return 200, b"<ETag>1</ETag>"

    do_HEAD = do_PUT = do_POST = do_DELETE = serve
