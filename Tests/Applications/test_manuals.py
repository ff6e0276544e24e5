"""Sites that MkDocs-Material and Sphinx have built keep every sentence of their source in the Markdown."""

import pathlib
import re
import subprocess
import sys

import pytest
from harness import ignareo
from markdown_reader import leaves, plain, read, texts

CODE = "def brew(kind):\n    if kind == 1:\n        return 80"
FORMULA = r"r_1 = \frac{a*b}{2}"

MKDOCS = """
site_name: Tea
theme: {name: material, font: false, features: [content.code.copy, navigation.footer]}
markdown_extensions:
  - admonition
  - def_list
  - footnotes
  - pymdownx.arithmatex: {generic: true}
  - pymdownx.details
  - pymdownx.superfences
  - pymdownx.tabbed: {alternate_style: true}
  - toc: {permalink: true}
"""
MATERIAL_PAGE = f"""
# How tea is brewed

Green tea needs water that has cooled for a while.[^1] The ratio is ${FORMULA}$ in any pot.

=== "Free plan"

    At most 10 pots a day.

=== "Pro plan"

    At most 5,000 pots a day.

    === "Weekdays only"

        Orders close at noon.

    === "Every day"

        Orders never close.

## Cookies and dates

!!! warning "Mind the steam"

    It is hotter than it looks.

Second flush
:   It is picked in summer.

```python title="The file brew" linenums="1"
{CODE}
```

??? question "Why is my tea cold?"

    The lid was open.

[^1]: Boiling water makes it bitter.
"""
SPHINX_PAGE = f"""
How tea is brewed
=================

Green tea needs water that has cooled for a while. [#bitter]_ The ratio is :math:`{FORMULA}` in any pot.

.. tab-set::

   .. tab-item:: Free plan

      At most 10 pots a day.

   .. tab-item:: Pro plan

      At most 5,000 pots a day.

.. tabs::

   .. tab:: Weekdays only

      Orders close at noon.

   .. tab:: Every day

      Orders never close.

Cookies and dates
-----------------

.. admonition:: Mind the steam

   It is hotter than it looks.

.. sidebar:: Second flush

   It is picked in summer.

.. code-block:: python
   :caption: The file brew
   :linenos:

   {CODE.replace(chr(10), chr(10) + "   ")}

.. dropdown:: Why is my tea cold?

   The lid was open.

.. [#bitter] Boiling water makes it bitter.
"""


def build(files, *command):
    for name, text in files.items():
        pathlib.Path(name).parent.mkdir(exist_ok=True)
        pathlib.Path(name).write_text(text)
    subprocess.run([sys.executable, "-m", *command], check=True, capture_output=True, timeout=120)


def check(source, nginx):
    url = nginx(f"root {pathlib.Path('site').resolve()};")
    done = ignareo("crawl", f"{url}/index.html", "--markdown", "--save", "saved/", "--depth", "0")
    assert done.returncode == 0, done.stderr
    blocks = read(pathlib.Path("saved/index.md").read_text())
    text = "\n".join(map(plain, texts(blocks)))
    sentences = re.findall(r"[A-Z][a-z]+(?: [\w,]+)+[.?]?", source)
    assert len(sentences) == 20
    assert [sentence for sentence in sentences if sentence not in text] == []
    # In this order, each tab's name is directly before its text.
    assert sorted(sentences, key=text.index) == sentences
    assert [block[2] for block in leaves(blocks) if block[0] == "code"] == [CODE]
    assert FORMULA in pathlib.Path("saved/index.md").read_text()
    assert re.findall("Skip to|Table of contents|Search|Made with|Powered by|¶", text) == []


def test_mkdocs_material(nginx):
    build({"mkdocs.yml": MKDOCS, "docs/index.md": MATERIAL_PAGE}, "mkdocs", "build")
    check(MATERIAL_PAGE, nginx)


@pytest.mark.parametrize("theme", ["alabaster", "furo"])
def test_sphinx(nginx, theme):
    settings = f"project = 'Tea'\nhtml_theme = '{theme}'\nextensions = ['sphinx_design', 'sphinx_tabs.tabs']"
    build({"docs/conf.py": settings, "docs/index.rst": SPHINX_PAGE}, "sphinx", "docs", "site")
    check(SPHINX_PAGE, nginx)
