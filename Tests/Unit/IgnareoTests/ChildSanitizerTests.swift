import JSON
import Messages
import Testing

@testable import Ignareo

@Suite("Secrets in added tasks")
struct ChildSanitizerTests {
  private let secrets: Secrets

  init() throws {
    secrets = try Secrets(["KEY": "s3cret/key", "LONG": "s3cret/key+more", "ODD": "ab{{cd", "WORD": "secret"])
  }

  private func sanitized(_ task: String, context: JSONValue? = nil) throws -> TaskAdditions {
    let additions = TaskAdditions(children: [ChildTask(.task(try JSONValue.parse(task)))], context: context)
    return ChildSanitizer(secrets: secrets, masks: [secrets.mask, SecretMask(["t0ken"])]).sanitized(additions)
  }

  @Test(
    "a secret's value in args is replaced by a placeholder that expands back to that value",
    arguments: [
      (#""?k=s3cret/key&l=s3cret\/key+more""#, #""?k={{$secret.KEY}}&l={{$secret.LONG}}""#),
      (#"{"a":["s3cret%2Fkey"]}"#, #"{"a":["{{$secret.KEY|url}}"]}"#), (#""a secret""#, #""a {{$secret.WORD}}""#),
    ])
  func restored(arguments: String, stored: String) throws {
    let child = try #require(try sanitized(#"{"args":\#(arguments)}"#).children.first?.json["args"])
    #expect(child.text == stored)
    #expect(try secrets.fill(child) == JSONValue.parse(arguments))
  }

  @Test("a secret that is escaped for a flow template is also replaced by a placeholder")
  func escaped() throws {
    #expect(try sanitized(#"{"args":"ab\\{{cd"}"#).children.first?.json.text == #"{"args":"{{$secret.ODD}}"}"#)
  }

  @Test("other encodings of a secret, secrets outside args, tokens and the batch context are masked")
  func masked() throws {
    let task = #"{"id":"s3cret/key","meta":{"s3cret/key":1},"args":["s3cret%2fkey","t0ken"]}"#
    let additions = try sanitized(task, context: .string("s3cret/key"))
    #expect(additions.children.first?.json.text == #"{"id":"…","meta":{"…":1},"args":["…","…"]}"#)
    #expect(additions.context?.string == "…")
  }

  @Test(
    "a placeholder that the added task already contains is never expanded",
    arguments: [#""{{$secret.KEY}}""#, #""\u007b{$secret.KEY}}""#, #""{{$secret.\u0301""#, #""\u0600{{$secret.KEY}}""#])
  func disarmed(text: String) throws {
    let additions = TaskAdditions(children: [
      ChildTask(.parentPatch(try JSONValue.parse(#"{"args":{\#(text):\#(text)}}"#)))
    ])
    let child = try #require(ChildSanitizer(secrets: nil, masks: []).sanitized(additions).children.first?.json)
    let member = try #require(child["args"]?.members?.first)
    #expect(!Secrets.areUsed(in: child.bytes) && !Secrets.areUsed(in: Array(member.key.string.utf8)[...]))
    #expect(try member.value == JSONValue.parse(text))
  }
}
