import Flags
import Testing

@testable import Main

@Suite struct FlagDocumentTests {
  private func scan(_ json: String, _ commandLine: String...) throws(UsageError) -> ScannedFlags {
    try FlagDocument(Array(json.utf8), declared: RunPlan.flags).scan(with: commandLine)
  }

  @Test(
    "a JSON value is converted according to the flag's declaration",
    arguments: [
      (#"{"max_pages":3}"#, "max-pages", ["3"]), (#"{"fresh":true}"#, "fresh", ["true"]),
      (#"{"fresh":false,"limit":null}"#, "fresh", []), (#"{"data":["--fresh","-o"]}"#, "data", ["--fresh", "-o"]),
      (#"{"headers":{"A":"b, c","D":null}}"#, "header", ["A: b, c"]), (#"{"arg":{"a":[1]}}"#, "arg", ["a=[1]"]),
      (#"{"template":{"task":"echo"}}"#, "template", [#"{"task":"echo"}"#]),
    ])
  func values(json: String, flag: String, texts: [String]) throws { #expect(try scan(json).values(flag) == texts) }

  @Test("the command line overrides the document, and an operand is never parsed as a flag")
  func commandLine() throws {
    let flags = try scan(#"{"limit":1,"--":["--fresh"]}"#, "--limit=2", "file")
    #expect(flags.text("limit") == "2" && flags.operands == ["file", "--fresh"] && !flags.has("fresh"))
  }

  @Test(
    "an error names the flag, but not its value",
    arguments: [
      (#"{"limits":"hidden"}"#, "limits"), (#"{"user":["ann","hidden"]}"#, "user"), (#"["hidden"]"#, "flags-from"),
      (#"{"fresh":"hidden"}"#, "fresh"), (#"{"output":"hidden\u0000"}"#, "output"),
    ])
  func errors(json: String, flag: String) throws {
    let error = try #require(throws: UsageError.self) { try scan(json) }
    #expect(error.text.hasPrefix("flag --\(flag): ") && !error.text.contains("hidden"))
  }
}
