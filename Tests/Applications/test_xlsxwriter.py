"""Workbooks of XlsxWriter, which stores 0 for a formula unless it is given the result."""

import pytest
import xlsxwriter
from harness import Site, ignareo, post, write


@pytest.fixture
def send():
    with xlsxwriter.Workbook("in.xlsx") as book:
        book.add_worksheet("Notes").write_column(0, 0, ["cost", 9])
        sheet = book.add_worksheet("Prices")
        sheet.write_row(0, 0, ["cost", "price", "rest"])
        for row in 1, 2:
            sheet.write_row(row, 0, [row, f"=A{row + 1}*2"])
            sheet.write_formula(row, 2, f"=2-A{row + 1}", None, 2 - row)

    def run(column, *flags, file="in.xlsx"):
        site = Site()
        done = ignareo("run", file, "--template", post(site.url, json=["{{" + column + "}}"]), *flags)
        return done.returncode, sorted(request.json[0] for request in site.requests), done.stderr

    return run


def test_an_uncomputed_formula_matters_only_where_it_is_used(send):
    status, sent, text = send("price", "--sheet", "Prices")
    assert (status, sent) == (1, [])
    assert "row 2, column 'price': its formula has not been computed" in text
    assert send("cost", "--sheet", "prices", "--keep-columns")[:2] == (0, ["1", "2"])
    assert send("rest", "--sheet", "Prices")[:2] == (0, ["0", "1"])


def test_a_sheet_must_exist(send):
    assert send("cost")[:2] == (0, ["9"])
    status, sent, text = send("cost", "--sheet", "Price")
    assert (status, sent) == (2, [])
    assert "it has 'Notes', 'Prices'" in text
    assert send("cost", "--sheet", "Prices", file=write("in.csv", ["cost", 1]))[:2] == (2, [])
