import Testing

@Suite struct StatementRuleTests {
  private func reportedLines(_ code: String) -> [Int] {
    Statements.packedAssignment(TreeFile("Sources/IO/Net/A.swift", "\n" + code)).map(\.line)
  }

  @Test(
    "tuple assignments and declarations that set several variables are reported",
    arguments: [
      "(self.a, self.b) = (a, b)", "init(a: Int) { (self.a, b) = (a, f(a, 1)) }", "case .x: (a, b[0]) = (nil, [1, 2])",
      "let (a, b) = (f(), g())", "var (a, b): (Int, Int) = (0, 0)", "(a, b) = (\n  1, 2\n)", "(a, b) =\n  (1, 2)",
      "(a, b) = (a + 1, other.a)",
    ])
  func packed(_ code: String) { #expect(reportedLines(code) == [2]) }

  @Test(
    "swaps, tuple results, tuple values and patterns are allowed",
    arguments: [
      "(a, b) = (b, a)", "(a[i], a[j]) = (a[j], a[i])", "let (a, b) = f(1, 2)", "pair = (1, 2)",
      "var pair: (Int, Int) = (0, 0)", "if case (1, 2) = (a, b) { }", "(a, b) == (1, 2)", "// (a, b) = (1, 2)",
      "let (a, b) = (x, y) < (y, x) ? p : q",
    ])
  func allowed(_ code: String) { #expect(reportedLines(code).isEmpty) }
}
