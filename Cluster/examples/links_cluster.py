"""Which links are dead? Takes a file of URLs, and prints each one's status."""

import sys

import requests
from ignareo import Cluster


def status(url):
    try:
        return requests.get(url, timeout=10).status_code
    except requests.RequestException as error:
        return type(error).__name__


def main():
    with open(sys.argv[1]) as file:
        urls = file.read().split()
    with Cluster.local(50, processes=0) as pool:
        for url, answer in zip(urls, pool.map(status, urls)):
            print(answer, url)


main()
