"""A Flask service that hands each request to a job: with Celery if REDIS_URL is set, and otherwise with a `Queue`."""

import os
from typing import Any

import flask

app = flask.Flask(__name__)


def order(row: dict[str, Any]) -> dict[str, Any]:
    return {"row": row, "worker": os.getpid()}


if url := os.environ.get("REDIS_URL"):
    from celery import Celery  # type: ignore[import-not-found]

    celery = Celery(broker=f"{url}/0", backend=f"{url}/1")
    celery.conf.update(worker_prefetch_multiplier=200, worker_disable_rate_limits=True)
    celery_order = celery.task(order, name="order")

    def put(row: dict[str, Any]) -> str:
        return str(celery_order.delay(row).id)

    def result(id: str) -> Any:
        return celery.AsyncResult(id).get(timeout=60)

else:
    from ignareo import Queue

    jobs = Queue("orders")

    def put(row: dict[str, Any]) -> str:
        return jobs.put(order, row)

    def result(id: str) -> Any:
        return jobs.job(id).result(timeout=60)


@app.post("/orders")
def accept() -> Any:
    return {"id": put(flask.request.get_json())}, 202


@app.get("/orders/<id>")
def show(id: str) -> Any:
    return result(id)
