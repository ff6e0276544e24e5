"""One real coordinator with its journal on disk, and the mock nodes that it drives."""

import asyncio
import contextlib
import functools
import json
import os
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

from .. import workshop
from .connection import Connection
from .gossip import Gossip
from .node import Node

WAIT_SECONDS = 120


async def wait(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out waiting for {what}")
        await asyncio.sleep(0.05)


class Coordinator:
    """Its client is curl, so that response times do not include the time that the mocks take."""

    def __init__(self, data: str) -> None:
        self.data = data
        self.http = self.gossip = "127.0.0.1:0"

    async def start(self) -> None:
        """A restart keeps the addresses, and finds the nodes through the peers that it remembers."""
        flags = ["--name", "coordinator", "--data", self.data, "--http", self.http, "--gossip", self.gossip]
        self.process = await asyncio.create_subprocess_exec(
            workshop.product("ignareo"),
            *["coordinator", *flags],
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.DEVNULL,
        )
        assert self.process.stdout
        addresses = json.loads(await asyncio.wait_for(self.process.stdout.readline(), WAIT_SECONDS))
        self.http, self.gossip = addresses["http"], addresses["gossip"]

    async def kill(self) -> None:
        self.process.kill()
        await self.process.wait()

    async def curl(self, path: str, *flags: str) -> bytes:
        command = ["curl", "-sS", "--fail", "--max-time", str(WAIT_SECONDS), *flags, f"http://{self.http}{path}"]
        curl = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE)
        output, _ = await curl.communicate()
        if curl.returncode != 0:
            raise RuntimeError(f"curl ended with status {curl.returncode} for {path}")
        return output

    async def get(self, path: str) -> Any:
        return json.loads(await self.curl(path))

    async def response_seconds(self, path: str) -> float:
        return float(await self.curl(path, "-o", os.devnull, "-w", "%{time_total}"))

    async def submit(self, tasks: Path) -> str:
        flags = ["-X", "POST", "-T", str(tasks), "-H", "Content-Type: application/x-ndjson"]
        return str(json.loads(await self.curl("/batches", *flags))["id"])

    async def succeed(self, batch: str) -> None:
        deadline = time.monotonic() + WAIT_SECONDS
        while (status := await self.get(f"/batches/{batch}"))["state"] == "running" and time.monotonic() < deadline:
            await asyncio.sleep(0.25)
        if status["ok"] != status["total"]:
            raise RuntimeError(f"{status['ok']} of {status['total']} tasks succeeded")

    @property
    def cpu_seconds(self) -> float:
        """From its CPU-time clock, because the ticks of /proc are too coarse for the idle share."""
        return time.clock_gettime(~self.process.pid << 3 | 2)

    @property
    def bytes_read(self) -> int:
        return self.field("io", "rchar")

    @property
    def peak_bytes(self) -> int:
        return self.field("status", "VmHWM") * 1024

    def field(self, file: str, name: str) -> int:
        return int(Path(f"/proc/{self.process.pid}/{file}").read_text().partition(f"{name}:")[2].split()[0])


class Trial:
    def __init__(self, coordinator: Coordinator, nodes: list[Node]) -> None:
        self.coordinator, self.nodes = coordinator, nodes

    def tasks_received(self, batch: str) -> int:
        return sum(node.tasks_received[batch] for node in self.nodes)

    async def send(self, tasks: Path, count: int) -> str:
        """Submits a batch of `count` tasks, and waits until the nodes have them."""
        batch = await self.coordinator.submit(tasks)
        await wait("a batch to be sent", lambda: self.tasks_received(batch) >= count)
        return batch

    async def settle(self, *batches: str) -> None:
        """Waits until the batches have succeeded, and all shards are acknowledged."""
        for batch in batches:
            await self.coordinator.succeed(batch)
        await wait("acknowledgements", lambda: not any(node.shards for node in self.nodes))

    async def slowest_response(self, path: str, during: Awaitable[None]) -> float:
        work = asyncio.ensure_future(during)
        slowest = 0.0
        while not work.done():
            slowest = max(slowest, await self.coordinator.response_seconds(path))
            await asyncio.sleep(0.1)
        await work
        return slowest


@contextlib.asynccontextmanager
async def running(size: int) -> AsyncIterator[Trial]:
    """Yields once every node has joined and has a lease session."""
    os.makedirs(workshop.PLACE, exist_ok=True)
    async with contextlib.AsyncExitStack() as stack:
        nodes = [Node(f"n{number}") for number in range(size)]
        addresses = {}
        for number, node in enumerate(nodes):
            host = f"127.1.{number // 250}.{number % 250 + 1}"
            server = await asyncio.get_running_loop().create_server(functools.partial(Connection, node.serve), host, 0)
            stack.callback(server.close)
            addresses[node.name] = f"{host}:{server.sockets[0].getsockname()[1]}"
        gossip = Gossip(addresses)
        await gossip.start()
        stack.callback(gossip.close)
        # /tmp may be in memory, where nothing is ever synced.
        coordinator = Coordinator(stack.enter_context(tempfile.TemporaryDirectory(dir=workshop.PLACE)))
        await coordinator.start()
        stack.push_async_callback(coordinator.kill)
        await gossip.join(coordinator.gossip)
        await wait("lease sessions", lambda: all(node.gate.offset > 0 for node in nodes))
        yield Trial(coordinator, nodes)
