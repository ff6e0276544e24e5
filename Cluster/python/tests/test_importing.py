"""What cannot travel by value is imported, after a warning."""

import pytest


def test_a_global_client_is_imported_and_the_settings_still_arrive(run_job, tmp_path):
    job = """
    import codecs, configparser, pathlib, socket, warnings, ignareo

    warnings.filterwarnings("ignore", "codecs.open")
    pathlib.Path("out").unlink(missing_ok=True)
    config, LOG = configparser.ConfigParser(), []

    class Refused(Exception):
        pass

    class Client:
        shop = "real"

        def __init__(self):
            self.socket, self.log, self.out = socket.socket(), LOG, codecs.open("out", "a", "utf-8")

        def order(self):
            self.out.write("row")
            raise Refused(config.sections(), self.shop, self.log is LOG)

    client = Client()

    def order():
        try:
            client.order()
        except Refused as error:
            return error.args

    if __name__ == "__main__":
        pathlib.Path("out").write_text("header ")
        config.read_string("[dry]")
        setattr(Client, "shop", "mock")
        with ignareo.Cluster.local() as cluster:
            print(*cluster.submit(order).result())
    """
    lines, warning = run_job(job)
    assert lines == ["['dry'] mock True"]
    assert warning.startswith("client cannot travel by value: cannot pickle 'socket' object. Each worker imports the s")
    assert (tmp_path / "out").read_text() == "header row"


def test_a_client_in_a_module_does_not_run_the_script_again(run_job):
    job = """
    import ignareo
    from api import CLIENT

    print("top level")

    def work():
        return CLIENT.fileno() > 0

    if __name__ == "__main__":
        with ignareo.Cluster.local() as cluster:
            print(cluster.submit(work).result(), cluster.submit(work).result())
    """
    lines, warning = run_job(job, api="import socket\nCLIENT = socket.socket()")
    assert lines == ["top level", "True True"]
    assert (warning.count("\n"), warning.startswith("api.CLIENT cannot travel")) == (1, True)


def test_a_client_that_no_import_creates_is_refused(run_job):
    job = """
    import socket, ignareo

    client = None

    def work():
        return client

    if __name__ == "__main__":
        client = socket.socket()
        with ignareo.Cluster(ship=True) as cluster:
            for _ in range(2):
                try:
                    cluster.submit(work)
                except TypeError as error:
                    print("the global client" in str(error), "initializer=" in str(error))
    """
    assert run_job(job) == (["True True"] * 2, "")


@pytest.mark.parametrize("mode", ["at", "ab"])
def test_a_compressed_file_is_refused_and_an_import_leaves_it_whole(run_job, mode):
    job = f"""
    import gzip, socket, ignareo

    OUT, client = gzip.open("out.gz", "{mode}"), socket.socket()
    FILES = [OUT]

    if __name__ == "__main__":
        with OUT, ignareo.Cluster.local() as cluster:
            for function in (lambda: OUT.write("row"), lambda: FILES[0].write("row")):
                try:
                    cluster.submit(function)
                except TypeError as error:
                    print(str(error).endswith("write them in the main program"))
            getattr(OUT, "buffer", OUT).write(cluster.submit(lambda: client and b"row").result())
        print(gzip.open("out.gz", "rt").read())
    """
    assert run_job(job)[0] == ["True", "True", "row"]


def test_an_object_that_does_not_unpickle_is_imported(run_job):
    job = """
    import ignareo

    class Wrapper:
        def __init__(self):
            self.inner = "text"

        def __getattr__(self, name):
            return getattr(self.inner, name)

    API = Wrapper()

    if __name__ == "__main__":
        with ignareo.Cluster(ship=True) as cluster:
            print(cluster.submit(lambda: API.upper()).result())
    """
    lines, warning = run_job(job)
    assert (lines, "got API by running its module's top level again" in warning) == (["TEXT"], True)


def test_a_node_with_another_python_imports_the_script(run_job):
    job = """
    import ignareo.state

    if __name__ == "__main__":
        ignareo.state.PYTHON = "3.0"

    SETTINGS = {"dry": False}

    def work():
        return SETTINGS["dry"], __name__

    if __name__ == "__main__":
        SETTINGS.__setitem__("dry", True)
        with ignareo.Cluster(ship=True) as cluster:
            print(*cluster.submit(work).result())
            print("pickled by Python 3.0" in str(cluster.submit(lambda: 1).exception()))
    """
    lines, warning = run_job(job)
    assert (lines, warning.count("another version than this program")) == (["True __mp_main__", "True"], 1)


@pytest.mark.parametrize(
    "statements",
    [
        "VALUE = os.environ.get('SHOP_KEY', 'node')",
        "from os import getenv as get; raw = get('SHOP_KEY', 'node'); VALUE = raw.strip()",
        "def load(): return os.getenv('SHOP_KEY', 'node')\nVALUE = load()",
        "def load():\n global VALUE\n VALUE = os.getenv('SHOP_KEY', 'node')\nload()",
        "VALUE = 'node'\nif 'SHOP_KEY' in os.environ: VALUE = 'client'",
        "class Config: key = os.getenv('SHOP_KEY', 'node')\nVALUE = Config().key",
        "from config import KEY as VALUE",
        "import config; VALUE = config.KEY",
        "from config import *; VALUE = KEY",
    ],
)
def test_a_remote_node_reads_its_own_environment(run_job, monkeypatch, statements):
    job = f"""
import os, ignareo
{statements}
OTHER = "by value"
if __name__ == "__main__":
    with ignareo.Cluster(ship=True) as cluster:
        print(cluster.submit(lambda: (OTHER, __name__)).result(), cluster.submit(lambda: VALUE).result(), VALUE)
"""
    monkeypatch.setenv("SHOP_KEY", "client")
    lines, warning = run_job(job, config="import os\nKEY = os.getenv('SHOP_KEY', 'node')")
    assert (lines, warning.count("comes from the environment")) == (["('by value', '__main__') node client"], 1)


def test_a_node_keeps_its_keys_and_gets_the_switches_of_the_job(run_job, monkeypatch):
    job = """
    import ignareo, config

    def work():
        return config.HEADERS["key"], config.key(), config.Config.key, config.Config.dry, config.DRY

    config.key()
    config.Config.load()
    with ignareo.Cluster(ship=True) as cluster:
        print(*cluster.submit(work).result())
    """
    config = """
    import os

    HEADERS, cached = {}, None
    DRY = "DRY" in os.environ

    def key():
        global cached
        cached = cached or os.getenv("SHOP_KEY", "node")
        return cached

    def sign(headers):
        headers["key"] = os.getenv("SHOP_KEY", "node")

    sign(HEADERS)

    class Config:
        key, dry = os.getenv("SHOP_KEY", "node"), False

        @classmethod
        def load(cls):
            global DRY
            DRY = cls.dry = True
    """
    monkeypatch.setenv("SHOP_KEY", "client")
    assert run_job(job, config=config)[0] == ["node node node True True"]


@pytest.mark.parametrize("is_module", [False, True])
@pytest.mark.parametrize("rate", ["RATE", "app.config['RATE']"])
def test_a_flask_application_with_its_pool_at_the_top(run_job, is_module, rate):
    application = f"""
    from flask import Flask, request
    from ignareo import Cluster

    app, pool = Flask(__name__), Cluster.local()
    app.config["RATE"] = RATE = 3

    def price(n):
        return n * {rate}

    @app.get("/")
    def handler():
        return str(pool.spawn(price, int(request.args["n"])).get())

    def main():
        print(*(app.test_client().get("/?n=" + n).text for n in "12"))

    if __name__ == "__main__":
        main()
    """
    lines, warning = run_job("import web; web.main()", web=application) if is_module else run_job(application)
    assert lines == ["3 6"]
    assert warning == "" if rate == "RATE" else "app cannot travel by value" in warning
