import JSON
import Net
import Tables
import Testing

@testable import Coordinator

/// Tests that the coordinator sanitizes its output: formulas are escaped in CSV, and secrets are redacted from URLs.
@Suite struct OutputSanitizingTests {
  @Test(
    "text that a spreadsheet would treat as a formula is escaped in CSV, and numbers and other text are unchanged",
    arguments: [
      ("=1+1", "'=1+1"), ("+1+1", "'+1+1"), ("-1+1", "'-1+1"), ("@SUM(1)", "'@SUM(1)"), ("\t=1", "'\t=1"),
      ("\r=1", "\"'\r=1\""), ("=A1,2", "\"'=A1,2\""), ("-5", "-5"), ("+5.5e3", "+5.5e3"), ("a=1", "a=1"), ("", ""),
      ("-", "-"), (" =1", "' =1"), ("\u{a}=1", "\"'\u{a}=1\""), ("＝1+1", "'＝1+1"), ("－1+A1", "'－1+A1"),
      ("\u{a}text", "\"\u{a}text\""), (" text", " text"), (" -5", " -5"), ("ﬁne", "ﬁne"), ("-1,5", "\"'-1,5\""),
    ])
  func csv(text: String, field: String) {
    let line = JSONValue.object {
      $0.member("seq", 1)
      $0.member("id", text)
    }
    var bytes: [UInt8] = []
    ResultRow.append(line.bytes, to: &bytes)
    #expect(String(decoding: bytes, as: UTF8.self) == "1,,\(field),,,,,,,,,\r\n")
  }

  @Test(
    "a number with a decimal comma is not escaped as a formula in semicolon-delimited CSV",
    arguments: [("-1,5", "-1,5"), ("+1,5", "+1,5"), ("-1,5,6", "'-1,5,6"), ("-1,5+A1", "'-1,5+A1"), ("=1,5", "'=1,5")])
  func semicolons(text: String, field: String) {
    var bytes: [UInt8] = []
    SheetCell.append(text: Array(text.utf8)[...], delimiter: UInt8(ascii: ";"), to: &bytes)
    #expect(String(decoding: bytes, as: UTF8.self) == field)
  }

  @Test(
    "the error for an invalid callback URL omits the URL, which may contain a password or a token",
    arguments: ["ftp://ann:S3CRET@a.example/?S3CRET", "http://ann:S3CRET@a:99999/", "ann:S3CRET@a", "http://a:S3CRET"])
  func refused(url: String) {
    do throws(Problem) {
      _ = try BatchOptions.checked(callbackURL: url)
      Issue.record("\(url) was taken")
    } catch {
      let detail = "\(error)"
      #expect(detail.contains("callback_url") && !detail.contains("S3C") && !detail.contains("RET"), "\(detail)")
    }
  }

  @Test(
    "a callback URL is shown with its credentials, query and fragment redacted",
    arguments: [
      ("http://a.example/end", "http://a.example/end"), ("https://a.example", "https://a.example"),
      ("http://u:p@a.example:8080/end?token=t", "http://***@a.example:8080/end?***"),
      ("http://a.example/@x#f", "http://a.example/@x?***"), ("http://u@a.example?x", "http://***@a.example?***"),
    ])
  func callback(url: String, shown: String) { #expect(CallbackRules.redacted(url) == shown) }
}
