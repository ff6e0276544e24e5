"""Cells of a workbook that are not data: totals, errors and formulas that were never computed."""

import re
import zipfile

import pytest
from harness import Site, ignareo, table, write

TOTAL = "<f>SUBTOTAL(109,[n])</f><v></v>"


def cell(reference, content):
    if content.startswith("<"):
        return f"<c r='{reference}'>{content}</c>"
    return f"<c r='{reference}' t='{'e' if content.startswith('#') else 'str'}'><v>{content}</v></c>"


def workbook(rows, table=""):
    """An empty text omits its cell. The workbook is marked for recalculation, as XlsxWriter's are."""
    cells = [
        [cell(f"{c}{r}", text) for c, text in zip("ABCDE", row, strict=False) if text] for r, row in enumerate(rows, 1)
    ]
    sheet = "".join(f"<row>{''.join(row)}</row>" for row in cells)
    parts = {
        "xl/workbook.xml": "<workbook><sheet name='S' r:id='a'/><calcPr fullCalcOnLoad='1'/></workbook>",
        "xl/_rels/workbook.xml.rels": "<r><Relationship Id='a' Type='x/worksheet' Target='s.xml'/></r>",
        "xl/s.xml": f"<worksheet><sheetData>{sheet}</sheetData></worksheet>",
        "xl/_rels/s.xml.rels": "<r><Relationship Id='t' Type='x/table' Target='t.xml'/></r>",
        "xl/t.xml": table,
    }
    with zipfile.ZipFile("in.xlsx", "w") as archive:
        for name, text in parts.items():
            archive.writestr(name, text)
    return "in.xlsx"


def send(source, body, *flags):
    site = Site()
    done = ignareo("run", source, "--task", "http", "--arg", f"url={site.url}", "-d", body, "-o", "out.csv", *flags)
    return done, sorted(request.body.decode() for request in site.requests)


@pytest.mark.parametrize("label", ["Total", ""])
@pytest.mark.parametrize("body", ["a={{name}}", "a={{name}}&n={{n}}"])
def test_a_totals_row_is_skipped_with_a_note(label, body):
    source = workbook(
        [("name", "n"), ("x", "1"), ("y", "2"), (label, TOTAL)], "<table ref='A1:B4' totalsRowCount='1'/>"
    )
    done, sent = send(source, body, "--fail-if", "warnings>0")
    assert (done.returncode, [text[:3] for text in sent]) == (0, ["a=x", "a=y"]), done.stderr
    assert "skipped row 4, which has a table's totals" in done.stderr


@pytest.mark.parametrize("part", ["<table ref='A1:B3'/>", "<table ref='A1:B3' totalsRowCount='0'/>", "<table ref="])
def test_a_row_that_no_table_declares_is_data(part):
    assert send(workbook([("name", "n"), ("x", "1"), ("Total", "2")], part), "a={{name}}")[1] == ["a=Total", "a=x"]


def test_the_totals_of_another_table_cost_no_row():
    rows = [("name", "n", "rate"), ("x", "1", "7"), ("y", "2", "Sum"), ("z", "3")]
    done, sent = send(workbook(rows, "<table ref='C1:C3' totalsRowCount='1'/>"), "a={{name}}", "--keep-columns")
    assert (sent, [row["rate"] for row in table("out.csv")]) == (["a=x", "a=y", "a=z"], ["7", "Sum", ""]), done.stderr


@pytest.mark.parametrize("save", [workbook, lambda rows: write("in.csv", map(",".join, rows))])
def test_an_error_cell_warns_only_if_a_write_uses_it(save):
    source, strict = save([("name", "price"), ("x", "1"), ("y", "#N/A")]), ("--fail-if", "warnings>0", "--fresh")
    done, sent = send(source, "p={{price}}", *strict)
    assert (done.returncode, sent, "3 has #N/A in column 'price'" in done.stderr) == (1, ["p=%23N%2FA", "p=1"], True)
    assert send(source, "a={{name}}", *strict)[0].returncode == 0
    assert (
        ignareo("run", source, "--task", "http", "--arg", "url=" + Site().url + "?p={{price}}", *strict).returncode == 0
    )


@pytest.mark.parametrize("filler", ["<v>0</v>", ""])
def test_every_row_of_an_uncomputed_array_formula_is_invalid(filler):
    formula = "<f t='array' ref='B2:C3'>D2:E3</f><v>0</v>"
    rows = [("name", "b", "c", "d"), ("x", formula, filler, "1"), ("y", filler, filler), ("z", "<v>0</v>", "<v>0</v>")]
    done, sent = send(workbook(rows), "a={{name}}&c={{c}}")
    assert (done.returncode, sent, re.findall(r"row (\d), column 'c'", done.stderr)) == (1, [], ["2", "3"]), done.stderr
    assert send("in.xlsx", "a={{name}}&c={{c}}", "--skip-invalid")[1] == ["a=z&c=0"]
    assert len(send("in.xlsx", "a={{name}}", "--fresh")[1]) == 3


def test_a_computed_array_formula_may_have_zeros():
    rows = [("name", "b"), ("x", "<f t='array' ref='B2:B3'>D2:D3</f><v>5</v>"), ("y", "<v>0</v>")]
    assert send(workbook(rows), "b={{b}}")[1] == ["b=0", "b=5"]
