"""Programs as beginners write them. Each gets its executor as `Pool`, and its server's address as `URL`."""

SCRIPTS = {}

SCRIPTS["cleanup at the top"] = {
    "out.csv": "stale\n",
    "job.py": """
    import os, shutil, urllib.request
    import report

    print("starting")
    os.remove("out.csv")
    shutil.rmtree("pages", ignore_errors=True)
    os.mkdir("pages")
    TOKEN = urllib.request.urlopen(URL + "/login", b"ann").read().decode()

    def save(n):
        with open(f"pages/{n}", "wb") as file:
            file.write(urllib.request.urlopen(f"{URL}/{n}?t={len(TOKEN)}").read())
        return report.line(n)

    if __name__ == "__main__":
        with open("out.csv", "a") as out, Pool(2) as pool:
            out.writelines(pool.map(save, range(20)))
    """,
    "report.py": """
    with open("imports", "a") as log:
        log.write("report\\n")

    def line(n):
        return f"{n},saved\\n"
    """,
}

SCRIPTS["settings that main loads"] = {
    "job.ini": "[job]\ndry_run = yes\n",
    "job.py": """
    import argparse, configparser, os, sys, requests

    config, options, pool = configparser.ConfigParser(), argparse.Namespace(shop="real"), Pool(2)

    class Limits:
        most = 100

        @classmethod
        def load(cls):
            cls.most = 1

    def order(item):
        method = "GET" if config.getboolean("job", "dry_run", fallback=False) else "POST"
        requests.request(method, f"{URL}/{options.shop}/{item}/{Limits.most}/{os.getenv('REGION')}/{sys.argv[1]}")

    def main():
        config.read("job.ini")
        setattr(options, "shop", "mock")
        Limits.load()
        os.environ["REGION"] = "eu"
        with pool:
            list(pool.map(order, "abc"))

    if __name__ == "__main__":
        main()
    """,
}

SCRIPTS["settings in a package"] = {
    "shop/__init__.py": "from .orders import *",
    "shop/settings.py": """
    LIVE, HEADERS, UNUSED = True, {}, (n for n in [])

    def load(**given):
        globals().update(given)
        HEADERS["Authorization"] = "test-key"
    """,
    "shop/late.py": "from .settings import LIVE",
    "shop/orders.py": """
    import requests
    from . import settings
    from .settings import HEADERS

    def order(url):
        from .late import LIVE
        from .settings import REGION
        path = [settings.LIVE, LIVE, REGION, getattr(settings, "colour".upper()), HEADERS is settings.HEADERS]
        return requests.post(url, json=path, headers=HEADERS).text
    """,
    "job.py": """
    import shop

    shop.settings.load(LIVE=False, REGION="eu", COLOUR="red")
    with Pool(2) as pool:
        print(*pool.map(shop.order, [URL] * 3))
    """,
}

SCRIPTS["rows in open files"] = {
    "job.py": """
    import csv, threading

    table, raw = open("rows.csv", "a", newline="", encoding="utf-8-sig"), open("raw", "wb")
    writer, lock = csv.DictWriter(table, ["n", "name"], delimiter=";"), threading.Lock()
    notes = open("notes", "w", buffering=1, newline="\\r\\n")

    def save(n):
        with lock:
            writer.writerow({"n": n, "name": "thé; vert"})
            table.flush()
        print("row", n, "saved", file=notes)
        raw.write(b"%d\\n" % n)
        raw.flush()

    if __name__ == "__main__":
        writer.writeheader()
        table.flush()
        with Pool(8) as pool:
            list(pool.map(save, range(500)))
        print("the end", file=notes)
        notes.seek(notes.tell() - 5)
        notes.write("END")
    """
}

SCRIPTS["a login in the initializer"] = {
    "job.py": """
    import threading, requests

    session, local = None, threading.local()

    def login(user):
        global session
        session, local.user = requests.Session(), user
        session.post(URL + "/login", user)

    def first(n):
        return session.get(f"{URL}/first/{n}/{local.user}").text

    def second(n):
        return session.get(f"{URL}/second/{n}").text

    if __name__ == "__main__":
        with Pool(1, initializer=login, initargs=("ann",)) as pool:
            print(*pool.map(first, range(3)), *pool.map(second, range(3)))
    """
}

SCRIPTS["a global session with an adapter"] = {
    "job.py": """
    import functools, requests

    class Signing(requests.adapters.HTTPAdapter):
        def __init__(self, key):
            self.key = key
            super().__init__(max_retries=2)

        def send(self, request, **options):
            request.headers["Authorization"] = f"{self.key} {options['timeout']}"
            return super().send(request, **options)

    session = requests.Session()
    session.mount("http://", Signing("key"))
    session.request = functools.partial(session.request, timeout=30)

    def page(n):
        return session.get(f"{URL}/{n}").status_code

    if __name__ == "__main__":
        session.post(URL + "/login", "ann")
        with Pool(2) as pool:
            print(*pool.map(page, range(5)))
    """
}

SCRIPTS["libraries that the top level configures"] = {
    "job.py": """
    import csv, logging, socket, urllib.request, warnings
    import requests

    logging.basicConfig(filename="job.log", filemode="w", level="INFO", format="{name} {message}", style="{")
    log = logging.getLogger(__name__)
    warnings.simplefilter("ignore")

    def setup():
        print("setup")
        csv.register_dialect("pipes", delimiter="|")
        opener = urllib.request.OpenerDirector()
        opener.add_handler(urllib.request.HTTPHandler())
        opener.addheaders = [("Authorization", "key")]
        urllib.request.install_opener(opener)

    setup()
    if URL:
        socket.setdefaulttimeout(30)

    def work(n):
        warnings.warn("hidden")
        log.info("item %d", n)
        urllib.request.urlopen(URL).read()
        log.debug("hidden")
        return socket.getdefaulttimeout(), csv.get_dialect("pipes").delimiter, requests.adapters.DEFAULT_RETRIES

    if __name__ == "__main__":
        requests.adapters.DEFAULT_RETRIES = 5
        log.info("starting")
        with Pool(2) as pool:
            print(*pool.map(work, range(5)))
        log.info("done")
    """
}

SCRIPTS["classes, decorators and sentinels"] = {
    "job.py": """
    import abc, dataclasses, enum, functools, re, typing
    from os import environ

    MISSING, PARSERS, NUMBER, T = object(), {}, re.compile("[0-9]+"), typing.TypeVar("T")

    class Size(enum.Enum):
        SMALL, LARGE = 1, 2

    class SoldOut(Exception):
        pass

    @dataclasses.dataclass
    class Item:
        size: "Size"
        tags: list = dataclasses.field(default_factory=list)

    class Base(abc.ABC, typing.Generic[T]):
        @abc.abstractmethod
        def price(self): ...

    class Shop(Base[int]):
        @functools.cached_property
        def price(self):
            return self.tax(10)

        @staticmethod
        def tax(n):
            return n + 2

        @classmethod
        def kinds(cls):
            return sorted(kind.__name__ for kind in Base.__subclasses__())

    class Unnamed(Base):
        pass

    Shop.hooks = [Shop.kinds]
    SHOP = Shop.only = Shop()
    DEFAULT = Size.SMALL

    def parser(function):
        def counted(*args):
            return function(*args)
        PARSERS[function.__name__] = counted
        return counted

    @parser
    def digits(text, default=MISSING):
        return NUMBER.findall(text), default is MISSING

    @functools.lru_cache(None)
    def fib(n):
        return n if n < 2 else fib(n - 1) + fib(n - 2)

    def work(item):
        if item.size is not DEFAULT:
            raise SoldOut("large")
        has_default = dataclasses.fields(item)[0].default is not dataclasses.MISSING
        checks = [SHOP is Shop.only, typing.get_type_hints(Item)["size"] is Size, has_default, "PATH" in environ]
        return Item(item.size, [SHOP.price, PARSERS["digits"]("a1"), fib(50), Shop.hooks[0](), *checks])

    if __name__ == "__main__":
        with Pool(2) as pool:
            print(pool.submit(Shop.tax, 1).result())
            print(pool.submit(work, Item(Size.SMALL)).result())
            print(isinstance(pool.submit(work, Item(Size.LARGE)).exception(), SoldOut))
    """
}

SCRIPTS["state that tasks keep"] = {
    "job.py": """
    import requests

    seen, count, token = {"z"}, 0, None

    class Buyer:
        def __init__(self):
            self.cart = []

        def buy(self, item):
            self.cart.append(item)
            return self.cart, visit(item)

    def visit(page):
        global count, token
        token = token or requests.post(URL + "/login").text
        count += 1
        if page not in seen:
            seen.add(page)
            requests.get(f"{URL}/{page}")
        return count

    if __name__ == "__main__":
        buyer = Buyer()
        for _ in range(2):
            with Pool(1) as pool:
                print(*pool.map(visit, "abaz"), *(pool.submit(buyer.buy, item).result() for item in "ac"))
        print(seen, count)
    """
}

SCRIPTS["a lock of multiprocessing"] = {
    "counter": "0",
    "job.py": """
    import multiprocessing, pathlib, sys

    COUNTER = pathlib.Path(__file__).with_name("counter")

    def start(shared):
        global lock
        lock = shared

    def do_count(n):
        with lock:
            COUNTER.write_text(str(int(COUNTER.read_text()) + 1))

    def dispatch(n):
        globals()["do_" + "count"](n)
        sys.stdout.write(f"counted {n}\\n")
        sys.stdout.flush()

    with Pool(8, initializer=start, initargs=(multiprocessing.Lock(),)) as pool:
        list(pool.map(dispatch, range(500)))
    """,
}
