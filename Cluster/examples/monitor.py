"""Orders for each customer on a waiting list once the item is in stock: monitor.py SHOP_URL CUSTOMERS.csv"""

from gevent import monkey

monkey.patch_all()

import csv
import sys
import time

import requests
from ignareo import Cluster, Session, joinall

POLL_S = 2


def post(session: Session, url: str, retry_on: set[int], **fields: str) -> requests.Response:
    while (response := session.post(url, json=fields, timeout=10)).status_code in retry_on:
        time.sleep(POLL_S)  # The session also waits for the shop's Retry-After.
    response.raise_for_status()
    return response


def is_in_stock(session: Session, url: str) -> bool:
    try:
        item = session.get(url, share_s=POLL_S, timeout=10)
    except (requests.ConnectionError, requests.Timeout):
        return False
    if item.status_code == 429 or item.status_code >= 500:
        return False
    item.raise_for_status()
    return bool(item.json()["available"])


def buy(shop: str, user: str, password: str, sku: str) -> str:
    with Session() as session:
        post(session, f"{shop}/login", {429, 503}, user=user, password=password)
        session.close()  # It keeps its cookies, and holds no connection while it waits.
        while not is_in_stock(session, f"{shop}/items/{sku}"):
            time.sleep(POLL_S)
        # Only a 429 proves that no order was placed.
        order = post(session, f"{shop}/orders", {429}, sku=sku)
        return f"order {order.json()['number']}"


if __name__ == "__main__":
    shop, path = sys.argv[1:]
    with open(path, newline="") as file, Cluster.local(timeout_s=3600) as cluster:
        jobs = [(row["user"], cluster.spawn(buy, shop, **row)) for row in csv.DictReader(file)]
        joinall(job for _, job in jobs)
    for user, job in jobs:
        print(user, job.exception or job.value)
