import Digests
import HTTP
import JSON
import Messages
import Testing

@Suite struct SecretsTests {
  private static let secret = #"s3/cr"t +é&key"#

  @Test("placeholders are substituted in any string, and a value that looks like one is not expanded again")
  func fill() throws {
    let secrets = try Secrets(["A": Self.secret, "B": "{{$secret.A}}"])
    let filled = try secrets.fill(JSONValue.parse(#"["x {{$secret.A}}","{{$secret.A|url}}","{{$secret.B}}"]"#))
    let texts = try JSONValue.parse(filled.bytes).elements?.map(\.string)
    #expect(texts == ["x " + Self.secret, "s3%2Fcr%22t%20%2B%C3%A9%26key", "{{$secret.A}}"])
  }

  @Test("an excerpt shows no part of a secret, wherever it is cut")
  func excerpt() {
    let masks = [SecretMask([Self.secret]), SecretMask(["key!!"])]
    let text = "xx s3%2fcr%22t+%2b%c3%a9%26key!! yy"
    for limit in 0...text.utf8.count {
      let shown = masks.excerpt(of: text.utf8, limit: limit)
      #expect(shown.allSatisfy("xy …".contains) && shown.hasSuffix("…") == (limit < text.utf8.count), "\(shown)")
    }
    #expect(masks.excerpt(of: text.utf8, limit: 100) == "xx … yy")
  }

  @Test(
    "no error or description contains a secret's value",
    arguments: ["{{$secret.B}}", "{{$secret.A|trim}}", "{{$secret.A"])
  func refusals(text: String) throws {
    let secrets = try Secrets(["A": "planted"])
    let error = #expect(throws: Secrets.ValidationError.self) { try secrets.fill(.string(text)) }
    #expect("\(secrets) \(error?.message ?? "")".firstRange(of: "planted") == nil)
  }

  @Test("an echoed secret is masked in Basic credentials at every Base64 alignment", arguments: ["a:", "ab:", "abc:"])
  func base64(user: String) {
    let header = Base64.encode(Array((user + Self.secret).utf8))
    #expect(SecretMask([Self.secret]).text(header).utf8.count <= 12)
  }

  @Test("an echoed secret is masked in keys, in strings, and in JSON embedded in a string")
  func value() {
    let inner = JSONValue.object { $0.member(Self.secret, PercentEncoding.encoded(Self.secret)) }
    let masked = SecretMask([Self.secret]).value(
      .object {
        $0.member("json", inner)
        $0.member("body", inner.text)
      })
    #expect(masked.text == #"{"json":{"…":"…"},"body":"{\"…\":\"…\"}"}"#)
  }

  @Test(
    "an echoed secret is masked under JSON escaping, percent-encoding and HTML character references",
    arguments: [
      #"s3\/cr\u0022t \u002B\u00E9\u0026key"#, #"s3/cr\"t +\u00e9&key"#, "s3/cr%22t%20+%c3%a9&key",
      "s3%2Fcr%22t+%2B%C3%A9%26key", "s3&#x2F;cr&quot;t &#43;é&amp;key",
    ])
  func escaped(echo: String) {
    #expect(SecretMask([Self.secret]).value(.string("<\(echo)>")).string == "<…>")
  }

  @Test("a secret's alphanumeric part alone is not masked, even at the start or end of a text")
  func anchorAlone() { #expect(SecretMask(["+key/"]).text("key/ keys %2Bkey%2F +key") == "key/ keys … +key") }

  @Test("a prefix of a secret is masked at the end of a truncated message")
  func cut() { #expect(SecretMask(["planted-secret"]).text("key planted-s", mayBeTruncated: true) == "key …") }
}
