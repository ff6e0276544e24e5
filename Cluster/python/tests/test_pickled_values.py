"""Results that JSON cannot hold: a local cluster pickles them, and no other client unpickles anything."""

import base64
import os
import pickle

import pytest
from conftest import python, write_files
from functions import relay

from ignareo import Cluster, TaskError, pickled_values

JOB = """
import dataclasses, re, threading
import bs4, pandas, pydantic
from ignareo import Cluster
import models

class Price(pydantic.BaseModel):
    amount: int

@dataclasses.dataclass
class Offer:
    price: Price

    def __post_init__(self):
        self.lock = threading.Lock()

def main():
    class Local:
        def __init__(self):
            self.pattern = re.compile("a+")

    def title():
        return bs4.BeautifulSoup("<h1>Tea</h1>" + "<p>x</p>" * 5000, "html.parser").h1.string

    with Cluster.local(processes=1) as cluster:
        call = lambda function: cluster.submit(function).result()
        assert call(lambda: Price(amount=3)) == Price(amount=3)
        assert call(lambda: {"offers": [Offer(Price(amount=4))]}) == {"offers": [Offer(Price(amount=4))]}
        assert call(lambda: pandas.DataFrame({"a": [1, 2]})).equals(pandas.DataFrame({"a": [1, 2]}))
        assert type(call(models.Page)) is models.Page
        assert type(local := call(Local)) is Local and local.pattern.match("aa")
        assert type(text := call(title)) is str and text == "Tea"
        print(cluster.submit(lambda: [threading.Lock()]).exception())

if __name__ == "__main__":
    main()
"""


def test_a_local_cluster_returns_any_object_that_can_be_pickled(program, tmp_path):
    write_files(tmp_path, {"job.py": JOB, "models.py": "class Page: pass"})
    done = python(tmp_path, "job.py")
    assert ("neither JSON nor pickle can hold its lock" in done.stdout, done.stderr) == (True, "")


def test_another_client_of_the_same_cluster_gets_no_pickle(shipping):
    with pytest.raises(TaskError, match="JSON cannot hold an object"):
        shipping.submit(object).result()


class Planted:
    def __init__(self, path):
        self.path = path

    def __reduce__(self):
        return os.mkdir, (self.path,)


def tagged(data):
    return {"$python": "pickle", "value": base64.b64encode(data).decode()}


def test_data_that_looks_like_a_pickle_is_not_loaded(program, tmp_path):
    data = pickle.dumps(Planted(str(tmp_path / "planted")))
    job = f"""
    import ignareo

    def relay(value):
        ignareo.add("echo", value)
        return value

    if __name__ == "__main__":
        added = []
        with ignareo.Cluster.local(processes=1, on_added=added.append) as cluster:
            assert cluster.submit(relay, {tagged(data)!r}).result() == {tagged(data)!r}
        print(added[0].exception())
    """
    write_files(tmp_path, {"job.py": job})
    assert "no worker of this program" in python(tmp_path, "job.py").stdout
    assert not (tmp_path / "planted").exists()


def test_a_remote_client_loads_no_pickle_even_with_the_key(url, tmp_path):
    added = []
    with Cluster(url, on_added=added.append) as cluster:
        cluster.submit(relay, tagged(pickled_values.dumps(pickled_values.KEY, Planted(str(tmp_path / "planted")))))
    assert "cannot be decoded here" in str(added[0].exception())
    assert not (tmp_path / "planted").exists()
