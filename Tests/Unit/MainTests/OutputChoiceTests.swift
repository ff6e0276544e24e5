import Flags
import Job
import Testing

@testable import Main

@Suite struct OutputChoiceTests {
  private func choose(_ arguments: [String]) throws(UsageError) -> OutputChoice {
    try OutputChoice(try FlagScanner(OutputChoice.flags).scan(arguments, environment: { _ in nil }))
  }

  @Test(
    "the file extension determines the format, and --csv overrides it",
    arguments: [
      (["--output", "r.csv"], ResultFormat.csv), (["--output", "R.CSV"], .csv), (["--output", "r.tsv"], .tsv),
      (["--output", "r.ndjson"], .lines), (["--output", "r.json"], .lines), (["--output", "r"], .lines),
      (["--output", "-"], .lines), ([], .lines), (["--csv"], .csv), (["--output", "r.txt", "--csv"], .csv),
    ])
  func format(_ arguments: [String], _ format: ResultFormat) throws {
    #expect(try choose(arguments).format == format)
  }

  @Test(
    "the extension of an unsupported format is rejected with an alternative",
    arguments: [("r.xlsx", "use .csv"), ("r.ods", "use .csv"), ("r.ndjson.gz", "gzip >"), ("r.csv.zip", "gzip >")])
  func refused(_ file: String, _ hint: String) {
    let error = #expect(throws: UsageError.self) { try choose(["--output", file]) }
    #expect(error?.text.hasPrefix("flag --output: ") == true && error?.text.contains(hint) == true)
  }

  @Test(
    "an unknown column is rejected before anything is sent, with a suggestion",
    arguments: [
      ("stauts", "did you mean status?"), ("url", "did you mean value.url?"),
      ("error_code", "did you mean error.code?"),
      ("value..a", "empty path segment"), ("value.", "empty path segment"),
    ])
  func columns(_ name: String, _ hint: String) {
    let error = #expect(throws: UsageError.self) { try choose(["--columns", "id,\(name)"]) }
    #expect(error?.text.hasPrefix("flag --columns: ") == true && error?.text.contains(hint) == true)
  }

  @Test("whitespace around the commas is not part of the column names")
  func whitespace() throws {
    #expect(
      try choose(["--columns", "id, value.First name ,error.code"]).columns
        == ["id", "value.First name", "error.code"])
  }

  @Test(
    "flags of `results` that contradict each other are a usage error",
    arguments: [
      (["--json", "--csv"], "flag --json: "), (["--fail-if", "error>1%"], "flag --fail-if: "),
      (["--follow", "--data", "d"], "flag --follow: "), (["--follow", "--fail-if", "eror>1"], "flag --fail-if: "),
    ])
  func results(_ arguments: [String], _ start: String) {
    let error = #expect(throws: UsageError.self) {
      try ResultsPlan(try FlagScanner(Command.results.flags).scan(["b1"] + arguments, environment: { _ in nil }))
    }
    #expect(error?.text.hasPrefix(start) == true)
  }
}
