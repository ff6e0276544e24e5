"""A web server on loopback with a path for each way to fail."""

import contextlib
import http.server
import threading


class Page(http.server.BaseHTTPRequestHandler):
    def handle(self):
        # A TLS handshake may contain no line break, for which the server would wait.
        if self.rfile.peek(1)[:1] == b"\x16":
            self.wfile.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")
            self.rfile.read()
        else:
            super().handle()

    def do_GET(self):
        if self.path == "/silent":
            self.rfile.read()
        elif self.path != "/closed":
            body = '{"item": "tée"}'.encode()
            self.send_response(int(self.path[1:]))
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Set-Cookie", "session=1; Path=/")
            self.send_header("Location", "/200")
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def serving():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page) as server:
        server.handle_error = lambda *_: None
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
