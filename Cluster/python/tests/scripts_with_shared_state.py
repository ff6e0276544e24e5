"""Programs whose tasks share objects. Each gets its executor as `Pool`, and its server's address as `URL`."""

THREADS = {}
GEVENT = {}
"""These get `spawn`, `joinall` and `finish` instead, after gevent's patches."""

THREADS["an event calls the buyers off"] = {
    "job.py": """
    import threading, time, urllib.request

    stop, in_stock, ready = threading.Event(), threading.Event(), threading.Barrier(11)

    def buy(name):
        urllib.request.urlopen(URL + "/login", name.encode())
        ready.wait()
        while not stop.is_set():
            if in_stock.is_set():
                return urllib.request.urlopen(URL + "/orders", name.encode()).status
            time.sleep(0.01)

    with Pool(10) as pool:
        buyers = [pool.submit(buy, f"buyer{n}") for n in range(10)]
        ready.wait()
        stop.set()
        print([buyer.result() for buyer in buyers])
        in_stock.set()
    """,
}

THREADS["rows are collected and changed in place"] = {
    "store.py": "pages = {}\n",
    "job.py": """
    import collections, urllib.request
    import store

    results, rows = [], [{"sku": sku} for sku in "abcdef"]

    def main():
        sizes = collections.Counter()

        def price(row):
            store.pages[row["sku"]] = page = urllib.request.urlopen(f"{URL}/{row['sku']}").read()
            row["price"] = sizes[row["sku"]] = len(page)
            results.append(row)

        with Pool(3) as pool:
            pool.map(price, rows)
        print(rows, sorted(sizes.items()), sorted(store.pages), {id(row) for row in results} == {*map(id, rows)})

    main()
    """,
}

THREADS["a lock guards a flag"] = {
    "job.py": """
    import threading, urllib.request

    lock, bought = threading.Lock(), False

    def buy(shop):
        global bought
        urllib.request.urlopen(f"{URL}/{shop}/stock")
        with lock:
            if not bought:
                urllib.request.urlopen(URL + "/orders", b"tea")
                bought = True

    pool = Pool(8)
    list(pool.map(buy, range(16)))
    pool.shutdown()
    print(bought)
    """,
}

THREADS["results and errors are any object"] = {
    "job.py": """
    import concurrent.futures, sys, traceback, urllib.request

    class SoldOut(Exception):
        def __init__(self, response, *, sku):
            self.response, self.sku = response, sku

    def look(sku):
        response = urllib.request.urlopen(f"{URL}/{sku}")
        if sku == "exit":
            sys.exit(3)
        if sku == "gone":
            raise SoldOut(response, sku=sku) from KeyError(sku)
        return (line.upper() for line in response)

    with Pool(2) as pool:
        futures = {pool.submit(look, sku): sku for sku in ("tea", "gone", "exit")}
        for future in concurrent.futures.as_completed(futures):
            try:
                print(futures[future], list(future.result()))
            except SoldOut as error:
                where = traceback.extract_tb(error.__traceback__)[-1].name
                print(type(error) is SoldOut, error.response.read(), repr(error.__cause__), where)
            except SystemExit as error:
                print("exit", error.code)
    """,
}

THREADS["each thread has its own login and database"] = {
    "job.py": """
    import sqlite3, threading, requests

    local, all_busy = threading.local(), threading.Barrier(3)

    def login(user):
        local.session, local.db = requests.Session(), sqlite3.connect(":memory:")
        local.session.post(URL + "/login", user)

    def visit(n):
        all_busy.wait()
        text = local.session.get(f"{URL}/{n}").text
        return local.db.execute("select ?", [text]).fetchone(), threading.current_thread().name[:6]

    with Pool(3, initializer=login, initargs=["ann"], thread_name_prefix="reader") as pool:
        print(*pool.map(visit, range(30)), sep="\\n")
    """,
}

THREADS["a queue feeds a writer with a compressed file"] = {
    "job.py": """
    import gzip, io, queue, urllib.request

    found, buffer = queue.Queue(2), io.BytesIO()

    def write():
        with gzip.open(buffer, "wb") as file:
            for line in iter(found.get, None):
                file.write(line + b"\\n")

    with Pool(4) as pool:
        pool.submit(write)
        list(pool.map(lambda n: found.put(urllib.request.urlopen(f"{URL}/{n}").read()), range(12)))
        found.put(None)
    print(gzip.decompress(buffer.getvalue()).decode())
    """,
}

THREADS["a crawler object submits from its tasks"] = {
    "job.py": """
    import threading, urllib.request

    class Crawler:
        def __init__(self):
            self.pool, self.lock, self.seen, self.futures = Pool(4), threading.Lock(), set(), []

        def visit(self, n):
            urllib.request.urlopen(f"{URL}/{n}")
            for link in (2 * n % 23, 3 * n % 23):
                with self.lock:
                    if link not in self.seen:
                        self.seen.add(link)
                        self.futures.append(self.pool.submit(self.visit, link))

    crawler = Crawler()
    crawler.visit(1)
    while crawler.futures:
        crawler.futures.pop().result()
    print(sorted(crawler.seen))
    """,
}

THREADS["the first success cancels the rest"] = {
    "job.py": """
    import threading, urllib.request

    submitted = threading.Event()

    def attempt(n):
        submitted.wait()
        if n == 2:
            pool.shutdown(wait=False, cancel_futures=True)
        return urllib.request.urlopen(f"{URL}/orders/{n}").status

    with Pool(1) as pool:
        futures = [pool.submit(attempt, n) for n in range(9)]
        submitted.set()
    print([future.cancelled() or future.result() for future in futures])
    try:
        pool.submit(print)
    except RuntimeError:
        print("closed")
    """,
}

THREADS["the program ends without a shutdown"] = {
    "job.py": """
    import atexit, threading, time, urllib.request

    done = []

    def notify(n):
        threading.main_thread().join()
        time.sleep(0.1)
        urllib.request.urlopen(f"{URL}/notified/{n}")

    def work(n):
        done.append(urllib.request.urlopen(f"{URL}/{n}").read())
        threading.Thread(target=notify, args=[n]).start()

    def main():
        pool = Pool(2)
        atexit.register(lambda: print(sorted(done)))
        for n in range(6):
            pool.submit(work, n)

    main()
    """,
}

THREADS["output is redirected, and input is read"] = {
    "urls.txt": "".join(f"{n}\n" for n in range(10_050)),
    "job.py": """
    import contextlib, io, logging, os, subprocess, sys, urllib.request

    logging.basicConfig(level="INFO", format="%(message)s", stream=sys.stdout)
    lines = []

    def talk(word):
        print(word, os.getpid() == PID, sys.stdout is captured, os.environ["LATE"], file=sys.stdout)
        logging.info("logged %s", urllib.request.urlopen(f"{URL}/{word}").read())
        subprocess.run(["echo", "child", word])

    with open("urls.txt") as file, Pool(200) as pool:
        pool.submit(int).result()
        PID, os.environ["LATE"] = os.getpid(), "set later"
        with contextlib.redirect_stdout(io.StringIO()) as captured:
            pool.submit(talk, "hello").result()
        pool.map(lines.append, file)
    print("captured", captured.getvalue(), len(lines))
    """,
}

GEVENT["buyers wait for one event and share the stock"] = {
    "job.py": """
    import gevent.event, gevent.lock, requests

    sale, counter, stock, waiting = gevent.event.Event(), gevent.lock.Semaphore(), [1, 2, 3], []

    def buy(name):
        session = requests.Session()
        session.post(URL + "/login", "buyer")
        waiting.append(name)
        sale.wait()
        with counter:
            return bool(stock) and session.post(f"{URL}/orders/{stock.pop()}").ok

    buyers = [spawn(buy, n) for n in range(150)]
    while len(waiting) < 150:
        gevent.sleep(0.01)
    sale.set()
    joinall(buyers)
    print(sum(buyer.value for buyer in buyers), stock)
    finish()
    """,
}

GEVENT["workers read a queue, each with its own locals"] = {
    "job.py": """
    import gevent.local, gevent.queue, urllib.request

    jobs, local, pages = gevent.queue.JoinableQueue(), gevent.local.local(), {}

    def work():
        was_fresh, local.is_used = not hasattr(local, "is_used"), True
        for n in jobs:
            pages[n] = urllib.request.urlopen(f"{URL}/{n}").read()
        return was_fresh

    for round in range(2):
        workers = [spawn(work) for _ in range(3)]
        for item in [*range(10 * round, 10 * round + 10), *[StopIteration] * 3]:
            jobs.put(item)
        print([worker.get() for worker in workers])
    print(sorted(pages.items()))
    finish()
    """,
}

GEVENT["a watcher is killed, and a slow call times out"] = {
    "job.py": """
    import gevent, gevent.event, time, urllib.request

    log, watching = [], gevent.event.Event()

    def watch():
        try:
            watching.set()
            time.sleep(60)
        finally:
            log.append(urllib.request.Request(URL + "/logout").selector)

    def slow():
        with gevent.Timeout(0.01, False):
            time.sleep(60)
        return urllib.request.urlopen(URL + "/fallback")

    watcher, call = spawn(watch), spawn(slow)
    linked = gevent.event.AsyncResult()
    call.link_value(lambda ended: linked.set(ended.value.read()))
    watching.wait()
    watcher.kill()
    while not log:
        time.sleep(0.01)
    print(log, watcher.dead, linked.get())
    finish()
    """,
}
