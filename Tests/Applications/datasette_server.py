"""Serves the database in the first argument with Datasette."""

import socket
import sys

import uvicorn
from datasette.app import Datasette

listener = socket.create_server(("127.0.0.1", 0))
server = uvicorn.Server(uvicorn.Config(Datasette([sys.argv[1]]).app(), log_level="error"))
print(f"http://127.0.0.1:{listener.getsockname()[1]}", flush=True)
server.run([listener])
