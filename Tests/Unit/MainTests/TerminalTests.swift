import Clockwork
import Flags
import Glibc
import JSON
import Loop
import Testing

@testable import Main

@Suite struct TableTests {
  @Test("columns are as wide as their widest cell, numbers are right-aligned, and lines have no trailing spaces")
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

  @Test("a table without headings begins with its first row, at the requested indentation")
  func noHeadings() {
    var table = Table([.left(""), .right("")])
    table.add(["ok", "12"])
    #expect(table.text(indent: 2) == "  ok  12\n")
  }

  @Test("columns that do not fit the terminal are dropped or truncated, and IDs are truncated last")
  func fitting() {
    var table = Table([.left("ID"), .left("NAME", .truncate), .right("OK", .drop(1)), .left("SINCE", .drop(2))])
    table.add(["0190a0b0", "a long name", "12", "2026-01-01"])
    #expect(table.text(width: 37) == "ID        NAME         OK  SINCE\n0190a0b0  a long name  12  2026-01-01\n")
    #expect(table.text(width: 36) == "ID        NAME         OK\n0190a0b0  a long name  12\n")
    #expect(table.text(width: 24) == "ID        NAME\n0190a0b0  a long name\n")
    #expect(table.text(width: 19) == "ID        NAME\n0190a0b0  a long n…\n")
    #expect(table.text(width: 10) == "ID       …\n0190a0b0 …\n")
  }

  @Test("wide characters count as two columns", arguments: [("漢字", 4), ("ä", 1), ("e\u{301}", 1), ("👍", 2)])
  func wide(_ text: String, _ width: Int) {
    #expect(TextWidth.of(text) == width)
    #expect(TextWidth.truncate("漢字漢字", to: 6) == "漢字…")
  }

  @Test("descriptions are wrapped next to their names, and a long name gets its own line")
  func explained() {
    var words = HelpTable()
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

  @Test("long lines are wrapped between words, and aligned text stays aligned")
  func folded() {
    #expect(HelpTable.wrappingLongLines("a  b\n\none two three", to: 9) == "a  b\n\none two\nthree")
    #expect(HelpTable.wrappingLongLines("unbreakable as it is", to: 5) == "unbreakable\nas it\nis")
    #expect(HelpTable.wrappingLongLines("  name  one two three", to: 16) == "  name  one two\n        three")
    #expect(HelpTable.wrappingLongLines("  one two", to: .max) == "  one two")
  }

  @Test("a cell cannot break its row or move the cursor")
  func controlCharacters() {
    #expect(Table.printable("a\nb\u{1b}[2Jc\u{7}") == "a b [2Jc ")
    #expect(Table.printable("Grüße – 漢字") == "Grüße – 漢字")
    #expect(Table.printable("a\u{9b}2Jb\u{202e}c") == "a 2Jb c")
  }

  @Test("control characters that a terminal would interpret are escaped, and other text is unchanged")
  func hidden() {
    func shown(_ text: String) -> String {
      String(decoding: TerminalEscaping.escape(Array(text.utf8)[...]), as: UTF8.self)
    }
    #expect(shown(#"{"a":"Grüße – 漢字 \u{a0}𝄞"}"#) == #"{"a":"Grüße – 漢字 \u{a0}𝄞"}"#)
    #expect(shown("a\u{9b}2J\u{202e}b\u{2066}\u{61c}") == #"a\u009b2J\u202eb\u2066\u061c"#)
    #expect(shown("\u{1b}]0;title\u{7}\u{7f}\0") == #"\u001b]0;title\u0007\u007f\u0000"#)
    #expect(shown("a\tb\r\nfine\rother\r") == "a\tb\r\nfine\\u000dother\\u000d")
  }

  @Test("a failed write throws an error with its cause")
  func full() throws {
    let file = try File("/dev/full", .writeOnly)
    #expect(throws: FileError("write /dev/full", code: ENOSPC)) { try file.writeForDisplay([0x61]) }
    try file.writeForDisplay([])
  }
}
