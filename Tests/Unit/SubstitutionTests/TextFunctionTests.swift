import Substitution
import Testing

private func applied(_ function: TextFunction, _ text: String) throws -> String {
  String(decoding: try function.applied(to: Array(text.utf8)), as: UTF8.self)
}

@Suite struct TextFunctionTests {
  @Test("url percent-encodes everything except unreserved characters")
  func url() throws {
    #expect(try applied(.url, "aZ09-._~") == "aZ09-._~")
    #expect(try applied(.url, "R&B #1 50%/é?+") == "R%26B%20%231%2050%25%2F%C3%A9%3F%2B")
    #expect(try applied(.url, "") == "")
  }

  @Test(
    "unescape decodes HTML character references once, and leaves other text unchanged",
    arguments: [
      ("a &amp;lt; b", "a &lt; b"), ("&#39;&#x2019;&#X41;&apos;", "'\u{2019}A'"), ("&eacute;&hellip;&euro;", "é…€"),
      ("&nbsp;|&ccaron;|&lpar;", "\u{a0}|č|("),
      ("AT&T &c &; &#; &#x; &nosuch; & x", "AT&T &c &; &#; &#x; &nosuch; & x"),
      // Legacy pages use Windows-1252 code points in numeric references, and named references without a semicolon.
      // Query parameters that resemble the latter must stay unchanged.
      ("it&#146;s &#150; &#128;", "it\u{2019}s \u{2013} €"), ("a&lt b &copy 1999", "a< b © 1999"),
      ("?a=1&copy=2&reg=x&amp;lt=3", "?a=1&copy=2&reg=x&lt=3"),
      ("?title=a&prop=4&pound=gbp", "?title=a&prop=4&pound=gbp"), ("&quot;a&quot,&quot;b&quot", #""a","b""#),
      ("/iPod&reg;~iPhone&#174;_Dock?id=123#ipad", "/iPod®~iPhone®_Dock?id=123#ipad"),
      ("&#0;&#xD800;&#x110000;&#99999999999999999999;", "\u{fffd}\u{fffd}\u{fffd}\u{fffd}"), ("&", "&"), ("&am", "&am"),
      ("&thetasym;&Thetasym;", "ϑ&Thetasym;"), ("&checkmark;&NotEqualTilde;\r\n\0", "✓\u{2242}\u{338}\r\n\0"),
    ])
  func unescape(_ text: String, _ read: String) throws { #expect(try applied(.unescape, text) == read) }

  @Test("base64 encodes arbitrary bytes")
  func base64() throws {
    for (text, code) in [
      ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("user:pässword", "dXNlcjpww6Rzc3dvcmQ="),
    ] { #expect(try applied(.base64, text) == code) }
    #expect(try TextFunction.base64.applied(to: [0xff, 0xfe, 0x00]) == Array("//4A".utf8))
  }

  @Test("trim removes leading and trailing Unicode whitespace, and keeps inner whitespace")
  func trim() throws {
    #expect(try applied(.trim, " \r\n\t\u{a0}a  b\u{202f}\u{3000}\u{feff}\n") == "a  b")
    #expect(try applied(.trim, " \n ") == "")
    #expect(try applied(.trim, "e\u{301} ") == "e\u{301}")
  }
}

@Suite("Parsing numbers formatted for display") struct ShownNumberTests {
  @Test(
    "numbers with grouping and decimal separators, signs and currency symbols are parsed",
    arguments: [
      ("1,234.50", "1234.5"), ("1 234,50 €", "1234.5"), ("$19.99", "19.99"), ("1.234,50", "1234.5"), ("42", "42"),
      ("1\u{202f}234\u{202f}567,8 EUR", "1234567.8"), ("CHF 1’234.–", "1234"), ("1.299,- €", "1299"), ("12,-", "12"),
      ("-$5", "-5"), ("\u{2212}5,5 kr", "-5.5"), ("$ -5.00", "-5"), ("+7", "7"), ("US$ 1,000,000", "1000000"),
      ("R$ 1.234.567,89", "1234567.89"), ("₹12,34,567.89", "1234567.89"), ("Rs. 500", "500"), ("Rs.500", "500"),
      ("0,125", "0.125"), ("0.5", "0.5"), ("$.99", "0.99"), (".125", "0.125"), ("1234,567", "1234.567"),
      ("12.3456", "12.3456"), ("19.99.", "19.99"), ("5,", "5"), (" 7 ", "7"), ("007", "7"), ("-0", "0"), ("0.00", "0"),
      ("1.5e-7", "1.5e-7"), ("0.10000000000000000001", "0.10000000000000000001"), ("3 990 Kč", "3990"),
      ("1,234,567.890", "1234567.89"), ("1.234.123 €", "1234123"), (",89 €", "0.89"), ("11,33 USD", "11.33"),
      ("￥ 4,234.35", "4234.35"), ("1'234", "1234"), ("2,50 zł", "2.5"), ("10 000", "10000"),
    ])
  func read(_ shown: String, _ number: String) throws { #expect(try applied(.number, shown) == number) }

  @Test(
    "an ambiguous number is rejected, and the error gives both interpretations",
    arguments: [("1,234", "1234 or 1.234"), ("€ 19.999", "19999 or")])
  func ambiguous(_ shown: String, _ readings: String) {
    let failure = #expect(throws: TextFunction.Failure.self) { try applied(.number, shown) }
    #expect(failure?.message.hasPrefix("'\(shown)' may be \(readings)") == true, "\(failure?.message ?? "")")
  }

  @Test(
    "text that is not exactly one number is rejected, and the error quotes it",
    arguments: [
      "", "free", "12k", "1.2M", "20 %", "3 for $5", "$10 - $20", "12:30", "2026-01-02", "(5)", "1.2.3", "1,23,4",
      "5 kg",
      "1.234 567", "01 234", "--5", "99¢", "1..5", "½", "v2", "0x10", "\u{663}", "1,2345,678", "1,234.567.890",
    ])
  func refused(_ shown: String) {
    let failure = #expect(throws: TextFunction.Failure.self) { try applied(.number, shown) }
    #expect(failure?.message.hasPrefix("'\(shown)' ") == true, "\(failure?.message ?? "")")
  }

  @Test("random prices in several locale formats are parsed correctly, or rejected if they are ambiguous")
  func countries() throws {
    var random = Sequence(state: 7)
    let marks = [(",", "."), (".", ","), (" ", ","), ("\u{202f}", ","), ("’", "."), ("", "."), ("", ",")]
    for _ in 0..<2_000 {
      let cents = Int.random(in: 0...(10 << Int.random(in: 0...40, using: &random)), using: &random)
      let whole = "\(cents / 100)"
      let rest = "\(cents % 100 + 100)".dropFirst()
      let (group, decimal) = marks.randomElement(using: &random)!
      var grouped = ""
      for (place, digit) in whole.enumerated() {
        if place > 0, (whole.count - place) % 3 == 0 { grouped += group }
        grouped.append(digit)
      }
      let hasCents = Bool.random(using: &random)
      let shown = ["", "$", "EUR "].randomElement(using: &random)! + grouped + (hasCents ? decimal + rest : "")
      if !hasCents, group == "," || group == ".", (4...6).contains(whole.count) {
        #expect(throws: TextFunction.Failure.self, "\(shown)") { try applied(.number, shown) }
      } else {
        #expect(Double(try applied(.number, shown)) == Double("\(whole).\(hasCents ? rest : "0")"), "\(shown)")
      }
    }
  }

  /// Knuth's linear congruential generator.
  private struct Sequence: RandomNumberGenerator {
    var state: UInt64

    mutating func next() -> UInt64 {
      state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
      return state >> 32 | state << 32
    }
  }

  @Test("the error for a long text quotes only its beginning")
  func long() {
    let failure = #expect(throws: TextFunction.Failure.self) {
      try applied(.number, String(repeating: "7", count: 5000))
    }
    #expect(failure!.message.utf8.count < 130)
  }
}
