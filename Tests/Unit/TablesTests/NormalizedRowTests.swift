import Tables
import Testing

@Suite struct NormalizedRowTests {
  private func row(_ cells: String...) -> NormalizedRow {
    var row = NormalizedRow()
    var order = DateOrder()
    for (column, cell) in cells.enumerated() { row.add(ArraySlice(cell.utf8), seed: UInt64(2 * column), order: &order) }
    return row.resolved(by: order)
  }

  @Test(
    "different spellings of the same value are equal",
    arguments: [
      ["00101", "101", "101.0", "+101", " 101\u{a0}"], ["0.5", ".5", "0,5"], ["true", "TRUE"],
      ["Jos\u{e9}", "Jose\u{301}"], ["1,000,200.0", "1000200"], ["5.0%", "5.00%"], ["09:30", "9:30:00 AM"],
      ["2026-03-25", "3/25/26", "25/03/2026", "25.3.2026", "25-Mar-26", "March 25, 2026", "2026/3/25 0:00"],
      ["2026-03-04T13:05:00", "04.03.26 13:05", "Mar 4, 2026 1:05 PM"], ["03/04/2026", "3/4/26"],
    ])
  func same(spellings: [String]) { #expect(Set(spellings.map { row($0) }).count == 1) }

  @Test(
    "different values have no interpretation in common",
    arguments: [
      ("1", "10"), ("1", "-1"), ("1", "1,000"), ("1.05", "1.5"), ("A01", "A1"), ("ann", "Ann"), ("5", "5%"),
      ("0,125", "125"),
      ("2026-03-04", "2026-04-03"),
      ("1926-03-04", "2026-03-04"), ("2026-03-04 10:00:01", "2026-03-04 10:00"),
      ("12345678901234567890", "12345678901234567891"),
    ])
  func different(first: String, second: String) {
    #expect(Set(row(first).readings).isDisjoint(with: row(second).readings))
  }

  @Test(
    "ambiguous spellings differ, but share an interpretation",
    arguments: [("1.1", "1.10"), ("03/04", "04/03"), ("03/04", "4-Mar"), ("2026-03-04", "03/04/2026")])
  func ambiguous(first: String, second: String) {
    #expect(row(first) != row(second) && !Set(row(first).readings).isDisjoint(with: row(second).readings))
  }

  @Test("another date in the file determines the order of day and month")
  func order() {
    #expect(row("03/04/2026", "03/25/2026") == row("2026-03-04", "2026-03-25"))
    #expect(row("03/04/2026", "25/03/2026") == row("2026-04-03", "2026-03-25"))
  }
}
