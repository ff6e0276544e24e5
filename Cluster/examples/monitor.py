"""Watches a shop's items, and orders each one when it is in stock: monitor.py SHOP_URL SKU..."""

from gevent import monkey

monkey.patch_all()

import sys
import time

import requests
from ignareo import Cluster, joinall

POLL_S = 2


def buy(shop: str, sku: str) -> str:
    with requests.Session() as session:
        while True:
            item = session.get(f"{shop}/items/{sku}", timeout=10)
            if item.status_code not in (429, 503):
                item.raise_for_status()
                if item.json()["available"]:
                    break
            asked = item.headers.get("Retry-After", "")
            time.sleep(max(POLL_S, int(asked) if asked.isdigit() else 0))
        order = session.post(f"{shop}/orders", json={"sku": sku}, timeout=10)
        order.raise_for_status()
        return f"order {order.json()['number']}"


if __name__ == "__main__":
    shop, *skus = sys.argv[1:]
    with Cluster.local(timeout_s=3600) as cluster:
        jobs = {sku: cluster.spawn(buy, shop, sku) for sku in skus}
        joinall(jobs.values())
    for sku, job in jobs.items():
        print(sku, job.exception or job.value)
