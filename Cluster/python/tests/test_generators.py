"""Workers reseed the random number generators in globals, unless the program has seeded them."""

import pytest
from conftest import python

HEAD = """
import copy, dataclasses, functools, datetime, os, pickle, random, time, types
import faker, numpy, ignareo, dice

# As a library's code, these have no source to search.
exec('''
def check_random_state(seed):
    return numpy.random.RandomState(seed) if seed is None or isinstance(seed, int) else seed

def sampler(rng=None):
    return types.SimpleNamespace(rng=numpy.random.default_rng(rng))
''')
from numpy.random import default_rng as new_rng
from random import Random

FIXED, ABSENT, CONFIG = 7, None, {"seed": None}

class Subclass(Random):
    pass

class Fixed(Random):
    def __init__(self):
        super().__init__(42)

class Client:
    def __init__(self, seed=None):
        self.given, self.free = Random(seed), Random()

    def reset(self):
        self.given.seed(3)

class Stored:
    def __init__(self, seed=None):
        self.seed = seed
        self.rng = Random(self.seed)

class Holder:
    def use(self, value):
        self.value = value

class Child(Client):
    def __init__(self):
        super().__init__(5)

class Settings:
    fixed, free = Random(1), Random()

@dataclasses.dataclass
class Fields:
    fixed: Random = dataclasses.field(default_factory=lambda: Random(1))

def make(seed=None):
    rng = Random(seed)
    return rng

def closure(seed):
    rng = Random(seed)
    return lambda: rng

def seed_it(generator):
    generator.seed(1)

def unrelated(n):
    rng = Random(n)
    rng.seed(n)
    local = faker.Faker()
    local.seed_instance(n)

def sample(rng=None):
    chosen = rng
    return sampler(rng=chosen)

def configured(options):
    return sampler(rng=options["seed"])

def free_sampler():
    generator = numpy.random.Generator(numpy.random.PCG64())
    return sampler(rng=generator)

def assign():
    global assigned
    assigned = Random(1)

def draw(generator):
    return generator.random_raw() if hasattr(generator, "random_raw") else generator.random()
"""
DICE = """
import random
rng, free, late = random.Random(1), random.Random(), random.Random()

def seeded():
    return random.Random(2)
"""
SEEDED = {
    "a = Random(1)": "a",
    "b = random.Random(x=FIXED)": "b",
    "c = Random(); c.seed('text')": "c",
    "d = Subclass(0)": "d",
    "e = new_rng(seed=1)": "e",
    "f = numpy.random.RandomState(1)": "f",
    "g = numpy.random.Generator(numpy.random.Philox(1))": "g",
    "h = new_rng(1).spawn(2)": "h[1]",
    "i = new_rng(); i.bit_generator.state = e.bit_generator.state": "i",
    "j = faker.Faker(); j.seed_instance(1)": "j.random",
    "k = Client(seed=1)": "k.given",
    "m = Client(); m.reset()": "m.given",
    "n = Child()": "n.given",
    "o = Fields()": "o.fixed",
    "p = make(1)": "p",
    "q = closure(1)": "q()",
    "r = Random(); seed_it(r)": "r",
    "s = [Random(), Random()]\nfor number, one in enumerate(s): one.seed(number)": "s[0]",
    "t = {name: [Random(name)] for name in 'ab'}": "t['b'][0]",
    "u = []; u.append(Random(1))": "u[0]",
    "v, first_free = copy.deepcopy(a), Random()": "v",
    "mixed = {'fixed': Random(1), 'free': Random()}": "mixed['fixed']",
    "x = new_rng(FIXED or int(time.time()))": "x",
    "y = Random(datetime.datetime.now().strftime('%Y%m%d'))": "y",
    "z = Random(os.environ.get('PATH', time.time()))": "z",
    "chosen = FIXED\nif chosen is None: chosen = time.time()\naa = Random(chosen)": "aa",
    "bb = list(map(new_rng, [1, 2]))": "bb[0]",
    "cc = pickle.loads(pickle.dumps(a))": "cc",
    "dd = Stored(1)": "dd.rng",
    "ee = Fixed()": "ee",
    "ff = Holder(); ff.use(Random(1))": "ff.value",
    "gg = Holder(); setattr(gg, 'value', Random(1))": "gg.value",
    "hh = sampler(rng=42)": "hh.rng",
    "ii = sampler(rng=FIXED)": "ii.rng",
    "jj = sampler(rng=new_rng(1))": "jj.rng",
    "kk = sample(1)": "kk.rng",
    "mm = [sample(number) for number in range(2)]": "mm[0].rng",
    "OPTIONS = {'seed': 3}; nn = sampler(rng=OPTIONS.get('seed'))": "nn.rng",
    "ll = check_random_state(0)": "ll",
    "w = dice.seeded()": "w",
    "dice.late.seed(1)": "dice.late",
    "assign()": "assigned",
    "'of a module'": "dice.rng",
    "'of a class'": "Settings.fixed",
}
UNSEEDED = {
    "rng = Random()": "rng",
    "A = Random(None)": "A",
    "B = Random(ABSENT)": "B",
    "C = Random(time.time_ns() + os.getpid())": "C",
    "D = Subclass()": "D",
    "E = new_rng()": "E",
    "F = numpy.random.RandomState()": "F",
    "G = numpy.random.PCG64()": "G",
    "H = new_rng(numpy.random.SeedSequence())": "H",
    "J = faker.Faker()": "J.random",
    "K = Client()": "K.given",
    "P = make()": "P",
    "Q = closure(None)": "Q()",
    "R = Random(); R.seed(); random.seed(1)": "R",
    "numpy.random.seed(1); U, V = random.Random(), numpy.random.default_rng()": "U",
    "'after a seed of numpy itself'": "V",
    "W = Random(os.environ.get('NO_SUCH_SEED'))": "W",
    "X = new_rng(CONFIG['seed'])": "X",
    "now = int(time.time()); Y = Random(now)": "Y",
    "Z = [new_rng(child) for child in numpy.random.SeedSequence().spawn(2)]": "Z[0]",
    "AA = Stored()": "AA.rng",
    "BB = faker.Faker('de_DE')": "BB.random",
    "CC = Holder(); CC.rng = Random(); CC.use(a.random())": "CC.rng",
    "DD = sampler(rng=new_rng())": "DD.rng",
    "EE = numpy.random.Generator(numpy.random.PCG64()); FF = sampler(rng=EE)": "FF.rng",
    "GG = free_sampler()": "GG.rng",
    "HH = sample(None)": "HH.rng",
    "KK = sampler(rng=CONFIG.get('absent'))": "KK.rng",
    "LL = configured(CONFIG)": "LL.rng",
    "II = check_random_state(None)": "II",
    "JJ = check_random_state(F)": "JJ",
    "S = types.SimpleNamespace(deep=[{'er': (new_rng(),)}])": "S.deep[0]['er'][0]",
    "T = functools.partial(draw, Random())": "T.args[0]",
    "'beside a seeded attribute'": "k.free",
    "'beside a seeded key'": "mixed['free']",
    "'beside a seeded global'": "first_free",
    "'beside one of a module'": "dice.free",
    "'beside one of a class'": "Settings.free",
}


def continued(run_job, cases):
    """The expressions whose generators draw in a task what they would draw next in the program."""
    draws = ", ".join(f"{expression!r}: draw({expression})" for expression in cases.values())
    body = f"""
def draws():
    return {{{draws}}}

with ignareo.Cluster(ship=True) as cluster:
    remote = cluster.submit(draws).result()
print(*(name for name, number in draws().items() if number == remote[name]), sep="\\n")
"""
    lines, errors = run_job("\n".join([HEAD, *cases, body]), dice=DICE)
    assert errors == ""
    return lines


def test_only_seeded_generators_keep_their_sequence(run_job):
    assert continued(run_job, SEEDED | UNSEEDED) == list(SEEDED.values())


def test_a_seed_of_a_library_applies_to_its_shared_generator(run_job):
    shared = {
        "fake = faker.Faker(); faker.Faker.seed(1)": "fake.random",
        "pick = random.choice; random.seed(1)": "pick.__self__",
    }
    assert continued(run_job, shared | {"rng = Random()": "rng"}) == list(shared.values())


def test_no_two_processes_draw_the_same_numbers(run_job):
    job = """
    import os, random, threading, time, faker, numpy, ignareo

    plain, fake, fast = random.Random(), faker.Faker(), numpy.random.default_rng()
    # numpy's `spawn` is not thread-safe: two threads of one process may get the same child.
    spawning = threading.Lock()

    def keys(_):
        open(f"started-{os.getpid()}", "w").close()
        while sum(name.startswith("started-") for name in os.listdir()) < 2:
            time.sleep(0.01)
        with spawning:
            child = fast.spawn(1)[0]
        return [plain.random(), fake.uuid4(), fast.random(), child.random()]

    with ignareo.Cluster.local(processes=2) as cluster:
        print(len({key for some in cluster.map(keys, range(200)) for key in some}))
    """
    assert run_job(job) == (["800"], "")


def test_a_program_whose_generators_all_have_seeds_may_store_them_in_any_way(run_job):
    job = """
    import random, types, ignareo

    holder = types.SimpleNamespace()
    setattr(holder, "rng", (lambda seed: random.Random(seed))(1))

    with ignareo.Cluster(ship=True) as cluster:
        print(cluster.submit(lambda: holder.rng.random()).result() == random.Random(1).random())
    """
    assert run_job(job) == (["True"], "")


def test_an_optional_seed_counts_only_if_it_is_given(run_job):
    job = """
    import argparse, random, ignareo

    def main(cluster, words):
        global rng
        parser = argparse.ArgumentParser()
        parser.add_argument("--seed")
        args = parser.parse_args(words)
        rng = random.Random(args.seed)
        print(cluster.submit(lambda: rng.random()).result() == rng.random())

    with ignareo.Cluster(ship=True) as cluster:
        main(cluster, [])
        main(cluster, ["--seed", "1"])
    """
    assert run_job(job) == (["False", "True"], "")


def test_an_argument_keeps_its_state(run_job):
    job = """
    import random, numpy, ignareo

    with ignareo.Cluster(ship=True) as cluster:
        for rng in (random.Random(), numpy.random.default_rng()):
            print(cluster.submit(lambda given: given.random(), rng).result() == rng.random())
    """
    assert run_job(job) == (["True", "True"], "")


@pytest.mark.parametrize(("shell", "expected"), [(["-m", "IPython"], "True False"), ([], "True True")])
def test_the_cells_of_a_notebook_count_and_code_without_a_source_may_have_a_seed(
    shell, expected, tmp_path, local_variables
):
    cell = (
        "import random, ignareo; fixed, free = random.Random(1), random.Random()\n"
        "def draws(): return fixed.random(), free.random()\n"
        "with ignareo.Cluster(ship=True) as cluster: remote = cluster.submit(draws).result()\n"
        "print(*(a == b for a, b in zip(remote, draws())))"
    )
    code = f"get_ipython().run_cell({cell!r}, store_history=True);" if shell else cell
    done = python(tmp_path, *shell, "-c", code, IPYTHONDIR=str(tmp_path), **local_variables)
    assert done.stdout.splitlines()[0] == expected
