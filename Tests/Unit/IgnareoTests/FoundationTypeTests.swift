import Clockwork
import Foundation
import HTTP
import JSON
import Net
import Testing

@testable import Ignareo

private struct Invoice: Codable, Equatable, Sendable {
  let url: URL
  let total: Decimal
  let scan: Data
  let links: [URL?]
  let taxes: [String: Decimal]
  let copy: URL?

  static let example = Invoice(
    url: URL(string: "https://shop.example/a%20b?c=d")!, total: Decimal(string: "-19.99")!,
    scan: Data([1, 2, 255, 254]),
    links: [nil, URL(string: "/relative")], taxes: ["vat": Decimal(string: "0.19")!], copy: nil)
}

private func parsed(_ data: Data) throws -> AnyJSON { try AnyJSON(parsing: String(decoding: data, as: UTF8.self)) }

/// Expects that a definition encodes the value as `JSONEncoder` does, and that both decoders read the same from that.
private func expectParity<Value: Codable & Equatable & Sendable>(
  _ value: Value, sourceLocation: SourceLocation = #_sourceLocation
) throws {
  let data = try JSONEncoder().encode(value)
  let definition = TaskDefinition<Value, Void>("any", repeatable: true, summary: "")
  let ours = try NewTask(definition, value).arguments
  let theirs = try parsed(data)
  #expect(ours == theirs, "\(ours.text) and \(theirs.text)", sourceLocation: sourceLocation)
  #expect(try theirs.decode() == JSONDecoder().decode(Value.self, from: data), sourceLocation: sourceLocation)
}

@Suite("URL, Decimal and Data", .timeLimit(.minutes(2)))
struct FoundationTypeTests {
  @Test("a definition encodes them as JSONEncoder does, wherever they occur")
  func nested() throws {
    try expectParity(Invoice.example)
    try expectParity(URL(fileURLWithPath: "a b", relativeTo: URL(fileURLWithPath: "/srv/")))
    for count in 0...4 { try expectParity(Data(repeating: 0xfb, count: count)) }
  }

  @Test(
    "a URL with a base is encoded as its absolute form",
    arguments: ["http://a/b/c/d;p?q", "HTTP://u@Host:80", "file:///a/b/", "http://a/b/../c/#top"])
  func baseURL(base: String) throws {
    let references = """
      g:h g ./g g/ /g //g //g/../h ?y g?y #s g#s g?y#s ;x g;x?y#s . ./ .. ../ ../g ../.. ../../g ../../../g /./g /../g \
      g. .g g.. ./../g ./g/. g/./h g/../h g?y/../x g#s/../x a//b/../c é ? # http://x/../y
      """
    for reference in references.split(separator: " ") {
      let url = try #require(URL(string: String(reference), relativeTo: URL(string: base)))
      try expectParity(url)
      try expectParity(try #require(URL(string: "../next", relativeTo: url)))
    }
  }

  @Test("a Decimal keeps 38 digits, and longer numbers are cut as JSONDecoder cuts them")
  func digits() throws {
    var generator = SplitMix64(seed: 137)
    let random = (1...500).map { _ in
      let digits = (0..<Int.random(in: 1...45, using: &generator)).map { _ in
        "\(Int.random(in: 0...9, using: &generator))"
      }
      let sign = Bool.random(using: &generator) ? "-" : ""
      return "\(sign)1.\(digits.joined())e\(Int.random(in: -80...80, using: &generator))"
    }
    let edges = [
      "0", "-0", "0.10", "100", "1e127", "1e-128", "\(UInt128.max)", "340282366920938463463374607431768211456",
    ]
    for text in edges + random + ["12345678901234567890123456789.012345678"] {
      let expected = try JSONDecoder().decode(Decimal.self, from: Data(text.utf8))
      let decoded = try AnyJSON(parsing: text).decode(as: Decimal.self)
      #expect(decoded == expected && decoded.description == expected.description, "\(text)")
      try expectParity(expected)
    }
    try expectParity(Decimal.greatestFiniteMagnitude)
  }

  @Test("the released calls encode the types' own forms, which are still accepted")
  func ownForms() async throws {
    var types = TaskTypes()
    types.register("copy", repeatable: true, summary: "copies") { (invoice: Invoice, _) in invoice }
    let returned = try await TaskContext.run(types: types) { try await $0.spawn("copy", Invoice.example).value }
    for json in [try AnyJSON(encoding: Invoice.example), try NewTask("copy", Invoice.example).arguments, returned] {
      #expect(json.at(pointer: "/url/relative")?.string == "https://shop.example/a%20b?c=d")
      #expect(json.at(pointer: "/total/mantissa/0")?.int == 1999 && json["scan"]?.text == "[1,2,255,254]")
      #expect(try json.decode() == Invoice.example)
    }
    let modern = try parsed(JSONEncoder().encode(Invoice.example))
    #expect(try await TaskContext.run(types: types) { try await $0.spawn("copy", modern).value } == returned)
  }

  @Test("a request body has a URL as a string, a Decimal as a number and Data as an array, and a response is decoded")
  func bodies() async throws {
    let response = try await TaskContext.run { context in
      let site = try Website(context.runner.loop) { _, exchange in
        exchange.collectBody(upTo: 1000) { exchange.respond(json: (try? $0.get()) ?? []) }
      }
      defer { site.close() }
      return try await context.session().post(site.url(), json: Invoice.example)
    }
    #expect(response.text.hasPrefix(#"{"url":"https://shop.example/a%20b?c=d","total":-19.99,"scan":[1,2,255,254],"#))
    #expect(try response.json(as: Invoice.self) == .example)
  }

  @Test(
    "an invalid value is refused with its pointer",
    arguments: [
      ("url", #""""#, "expected a URL"), ("url", "1", "expected a string"), ("total", #""1""#, "expected a number"),
      ("total", "1e200", "does not fit"), ("total", "1e-129", "does not fit"), ("scan", #""AQ""#, "expected Base64"),
      ("total", "1e99999999999999999999", "does not fit"), ("scan", "null", "expected a string"),
    ])
  func invalid(name: String, value: String, problem: String) throws {
    let json = try parsed(JSONEncoder().encode(Invoice.example)).value.setting(name, to: JSONValue.parse(value))
    let failure = #expect(throws: TaskFailure.self) { try CodableArguments.decode(Invoice.self, from: json) }
    #expect(failure?.pointer == "/\(name)" && failure?.message.contains(problem) == true, "\(failure?.message ?? "")")
  }

  @Test("a Decimal that is not a number cannot be encoded")
  func notANumber() {
    let definition = TaskDefinition<Decimal, Void>("pay", repeatable: true, summary: "")
    #expect(throws: TaskFailure.self) { try NewTask(definition, .nan) }
  }

  @Test("a definition's schema shows the forms that it encodes")
  func schema() {
    let schema = TaskDefinition<Invoice, Void>("file", repeatable: true, summary: "").arguments.schema()
    let url = #"{"type":"string","format":"uri"}"#
    #expect(schema.at(pointer: "/properties/url")?.text == url && schema.at(pointer: "/properties/copy")?.text == url)
    #expect(schema.at(pointer: "/properties/links/items")?.text == url)
    #expect(schema.at(pointer: "/properties/total")?.text == #"{"type":"number"}"#)
    #expect(schema.at(pointer: "/properties/scan")?.text == #"{"type":"string","contentEncoding":"base64"}"#)
  }
}
