import Clockwork
import Flags
import Glibc
import JSON
import Testing

@testable import Main

@Suite struct TableTests {
  @Test("columns are as wide as their widest cell, numbers stand right, and lines end without blanks")
  func columns() {
    var table = Table([.left("NAME"), .right("TASKS"), .left("NOTE")])
    table.add(["n1", "1,234", ""])
    table.add(["a-long-one", "7", "slow"])
    #expect(
      table.text() == """
        NAME        TASKS  NOTE
        n1          1,234
        a-long-one      7  slow

        """)
  }

  @Test("a table without headings begins with its first row, indented as asked")
  func noHeadings() {
    var table = Table([.left(""), .right("")])
    table.add(["ok", "12"])
    #expect(table.text(indent: 2) == "  ok  12\n")
  }

  @Test("what a terminal has no room for goes or is cut, and ids stay whole")
  func fitting() {
    var table = Table([.left("ID"), .left("NAME", .cut), .right("OK", .goes(1)), .left("SINCE", .goes(2))])
    table.add(["0190a0b0", "a long name", "12", "2026-01-01"])
    #expect(table.text(width: 37) == "ID        NAME         OK  SINCE\n0190a0b0  a long name  12  2026-01-01\n")
    #expect(table.text(width: 36) == "ID        NAME         OK\n0190a0b0  a long name  12\n")
    #expect(table.text(width: 24) == "ID        NAME\n0190a0b0  a long name\n")
    #expect(table.text(width: 19) == "ID        NAME\n0190a0b0  a long n…\n")
    #expect(table.text(width: 10) == "ID       …\n0190a0b0 …\n")
  }

  @Test("letters that take two columns are counted so", arguments: [("漢字", 4), ("ä", 1), ("e\u{301}", 1), ("👍", 2)])
  func wide(_ text: String, _ width: Int) {
    #expect(TextWidth.of(text) == width)
    #expect(TextWidth.cut("漢字漢字", to: 6) == "漢字…")
  }

  @Test("explanations are wrapped beside their names, and a long name has a line of its own")
  func explained() {
    var words = Explained()
    words.add("--a", "one two three four five six seven eight nine")
    words.add("--a-very-long-name VALUE", "ten")
    #expect(words.text(indent: 2).hasPrefix("  --a                       one two"))
    #expect(
      words.text(indent: 2, width: 45) == """
          --a          one two three four five six
                       seven eight nine
          --a-very-long-name VALUE
                       ten

        """)
  }

  @Test("a paragraph's long lines are broken between words, and what is lined up stays so")
  func folded() {
    #expect(Explained.folded("a  b\n\none two three", to: 9) == "a  b\n\none two\nthree")
    #expect(Explained.folded("unbreakable as it is", to: 5) == "unbreakable\nas it\nis")
    #expect(Explained.folded("  name  one two three", to: 16) == "  name  one two\n        three")
    #expect(Explained.folded("  one two", to: .max) == "  one two")
  }

  @Test("a cell cannot break its row or move the cursor")
  func controlCharacters() {
    #expect(Table.printable("a\nb\u{1b}[2Jc\u{7}") == "a b [2Jc ")
    #expect(Table.printable("Grüße – 漢字") == "Grüße – 漢字")
    #expect(Table.printable("a\u{9b}2Jb\u{202e}c") == "a 2Jb c")
  }

  @Test("of what is printed a terminal obeys nothing that JSON lets pass; all else stays as it is")
  func hidden() {
    func shown(_ text: String) -> String {
      String(decoding: HiddenControls.shown(Array(text.utf8)[...]), as: UTF8.self)
    }
    #expect(shown(#"{"a":"Grüße – 漢字 \u{a0}𝄞"}"#) == #"{"a":"Grüße – 漢字 \u{a0}𝄞"}"#)
    #expect(shown("a\u{9b}2J\u{202e}b\u{2066}\u{61c}") == #"a\u009b2J\u202eb\u2066\u061c"#)
    #expect(shown("\u{1b}]0;title\u{7}\u{7f}\0") == #"\u001b]0;title\u0007\u007f\u0000"#)
    #expect(shown("a\tb\r\nfine\rother\r") == "a\tb\r\nfine\\u000dother\\u000d")
  }

  @Test("why nothing can be written is known")
  func full() {
    let file = open("/dev/full", O_WRONLY | O_CLOEXEC)
    defer { close(file) }
    #expect(Terminal.write(Array("a".utf8)[...], to: file) == ENOSPC)
    #expect(Terminal.write([], to: file) == nil)
  }
}

@Suite struct QuantityTests {
  @Test(
    "counts have their thousands apart",
    arguments: [(0, "0"), (999, "999"), (1000, "1,000"), (-1_234_567, "-1,234,567")])
  func counts(_ value: Int, _ text: String) { #expect(Quantity.count(value) == text) }

  @Test(
    "rates have a decimal below a hundred",
    arguments: [(0, "0.0/s"), (3.14, "3.1/s"), (99.97, "100/s"), (3110.5, "3,111/s")])
  func rates(_ value: Double, _ text: String) { #expect(Quantity.rate(value) == text) }

  @Test(
    "latencies stand in the unit that fits",
    arguments: [(0, "0.0 ms"), (18.44, "18.4 ms"), (123.4, "123 ms"), (2100, "2.1 s"), (125_000, "2 min 05 s")])
  func latencies(_ value: Double, _ text: String) { #expect(Quantity.milliseconds(value) == text) }

  @Test(
    "a span is said to the second, the minute or the hour",
    arguments: [(0.2, "0 s"), (59, "59 s"), (60, "1 min 00 s"), (7390, "2 h 03 min"), (273_600, "3 d 04 h")])
  func spans(_ seconds: Double, _ text: String) { #expect(Quantity.span(seconds: seconds) == text) }

  @Test("what is no quantity is a dash", arguments: [Double.nan, .infinity, -1, 1e300])
  func noQuantity(_ value: Double) {
    #expect(Quantity.rate(value) == "-")
    #expect(Quantity.milliseconds(value) == "-")
    #expect(Quantity.span(seconds: value) == "-")
  }

  @Test(
    "a value beside its limit has all digits that count",
    arguments: [(500.3, "500.3"), (1, "1"), (0.0004, "0"), (12_345.678, "12,345.678"), (0.05, "0.05")])
  func exact(_ value: Double, _ text: String) { #expect(Quantity.exact(value) == text) }

  @Test("a noun has its plural") func plurals() {
    #expect(Quantity.counted(1, "node") == "1 node")
    #expect(Quantity.counted(2048, "task") == "2,048 tasks")
  }
}

@Suite struct ProgressBarTests {
  private let bar = ProgressBar(total: 2048, done: 1024, failed: 3, ratePerSecond: 3110.5, secondsLeft: 1)

  @Test("a line says done of total, rate, time to go and failures")
  func line() {
    #expect(
      bar.line(width: 120)
        == String(repeating: "█", count: 15) + String(repeating: "░", count: 15)
        + "  1,024/2,048  50%  3,111/s  1 s left  3 failed")
  }

  @Test("a line never reaches the last column, whatever the width", arguments: 0...130)
  func width(_ width: Int) {
    let line = bar.line(width: width)
    #expect(line.count <= max(0, width - 1))
    if width >= 12 { #expect(line.contains("1,024/2,048")) }
  }

  @Test("the bar grows by eighths and is full only at the end")
  func eighths() {
    func drawn(_ done: Int) -> String { ProgressBar(total: 64, done: done, failed: 0).bar(width: 8) }
    #expect(drawn(0) == "░░░░░░░░")
    #expect(drawn(1) == "▏░░░░░░░")
    #expect(drawn(9) == "█▏░░░░░░")
    #expect(drawn(63) == "███████▉")
    #expect(drawn(64) == "████████")
  }

  @Test("100 % is said when all is done, not before")
  func percent() {
    #expect(ProgressBar(total: 100_000, done: 99_999, failed: 0).line(width: 80).contains("99%"))
    #expect(ProgressBar(total: 100_000, done: 100_000, failed: 0).line(width: 80).contains("100%"))
    #expect(ProgressBar(total: 0, done: 0, failed: 0).line(width: 80).contains("0/0  100%"))
    #expect(ProgressBar(total: 4, done: 1, failed: 1).words == "1/4, 25%, 1 failed")
    var log = ProgressLog(from: .zero)
    let told = (1...10_000).filter { log.isDue(at: .zero + .seconds($0)) }
    #expect(told.prefix(4) == [10, 30, 70, 150] && told.count < 25)
  }

  @Test("a growing total has no bar, percentage or time left, until the batch has ended")
  func growing() throws {
    func line(_ state: String) throws -> String {
      let json = #"{"id":"b","state":"\#(state)","total":5,"added":4,"ok":4,"eta_s":1}"#
      return ProgressBar(try #require(BatchStatus(JSONValue.parse(json)))).line(width: 80)
    }
    #expect(try line("running") == "4/5 so far (the total grows)")
    #expect(try line("cancelled").hasSuffix("4/5  80%"))
  }

  @Test("why nothing moves is said")
  func waiting() {
    let waiting = ProgressBar(total: 2, done: 0, failed: 0, waitingFor: "task_type\n")
    #expect(waiting.line(width: 80).hasSuffix("waiting for task_type "))
  }
}

@Suite struct LiveLineTests {
  @Test("a line is drawn over the one before")
  func redraw() {
    var line = LiveLine()
    #expect(line.redraw("abc", width: 80) == "\r\u{1b}[Jabc")
    #expect(line.redraw("abcd", width: 80) == "\r\u{1b}[Jabcd")
    #expect(line.erase(width: 80) == "\r\u{1b}[J")
  }

  @Test("a line that a narrower window has wrapped is taken away with all its rows")
  func narrower() {
    var line = LiveLine()
    _ = line.redraw(String(repeating: "x", count: 79), width: 80)
    #expect(line.redraw("y", width: 30) == "\u{1b}[2A\r\u{1b}[Jy")
    #expect(line.redraw("z", width: 30) == "\r\u{1b}[Jz")
  }
}
