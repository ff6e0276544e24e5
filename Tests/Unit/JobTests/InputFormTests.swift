import JSON
import Testing

@testable import Job

@Suite struct InputFormTests {
  private func form(_ file: String, _ head: String) throws(JobError) -> InputForm {
    try InputForm(of: file, head: Array(head.utf8))
  }

  @Test(
    "a file with one task per line is detected as NDJSON",
    arguments: [
      ("tasks", "{\"task\":\"echo\"}\n{\"task\":\"echo\"}\n"), ("one.json", "{\"task\":\"echo\"}"),
      ("tasks.json", "\n\n  {\"task\":\"echo\"}\r\n"),
      ("tasks", "\u{feff}\r\n{\"task\":\"echo\"}\r\n"), ("broken.ndjson", "{\"task\": oops\n"), ("x.jsonl", "[1]\n"),
    ])
  func lines(_ file: String, _ head: String) throws { #expect(try form(file, head) == .lines) }

  @Test(
    "a JSON document is not mistaken for a file with one task per line",
    arguments: [
      ("tasks", "{\"tasks\":[{\"task\":\"echo\"}]}"), ("tasks", "{\n  \"tasks\": []\n}"), ("tasks", "[\n{}]"),
      ("tasks", "[{\"task\":\"echo\"}]"), ("tasks.json", "nonsense"), ("tasks", "{\"tasks\":[{\"task\":\"ec"),
    ])
  func document(_ file: String, _ head: String) throws { #expect(try form(file, head) == .document) }

  @Test("an empty file is rejected because it contains no tasks", arguments: ["", " \n\t\r\n", "\u{feff}\r\n"])
  func empty(_ head: String) {
    let failure = #expect(throws: JobError.self) { try form("tasks.ndjson", head) }
    #expect(failure?.description.contains("contains no tasks") == true)
  }

  @Test("format detection reads no further than the first non-blank line")
  func decided() {
    #expect(!InputForm.isDecided(by: []))
    #expect(!InputForm.isDecided(by: Array("\n\n  ".utf8)))
    #expect(!InputForm.isDecided(by: Array("\n{\"task\":1}".utf8)))
    #expect(!InputForm.isDecided(by: Array("\u{feff}\r\n{\"task\":1}".utf8)))
    #expect(InputForm.isDecided(by: Array("\n{\"task\":1}\n".utf8)))
  }

  private func body(_ document: String, name: String? = nil) throws(JobError) -> String {
    String(decoding: try InputForm.body(of: "tasks.json", document: Array(document.utf8), name: name), as: UTF8.self)
  }

  @Test("a bare array is wrapped in a document, and a document is left unchanged")
  func arrays() throws {
    #expect(try body("[{\"task\":\"echo\"}]") == "{\"tasks\":[{\"task\":\"echo\"}]}")
    #expect(try body("[]", name: "n") == "{\"name\":\"n\",\"tasks\":[]}")
    #expect(try body("{\"tasks\": []}\n") == "{\"tasks\": []}\n")
  }

  @Test("a name from the command line replaces the document's name")
  func names() throws {
    #expect(
      try body("{\"name\":\"old\",\"tasks\":[],\"defaults\":{\"attempts\":2}}", name: "new \"1\"")
        == "{\"name\":\"new \\\"1\\\"\",\"tasks\":[],\"defaults\":{\"attempts\":2}}")
  }

  @Test("an invalid document is rejected with the line and column of the error")
  func broken() {
    let failure = #expect(throws: JobError.self) { try body("{\"tasks\":\n  [nul]}") }
    #expect(failure?.description.hasPrefix("tasks.json is not valid JSON: line 2, column ") == true)
    let number = #expect(throws: JobError.self) { try body("7") }
    #expect(number?.description.contains("contains one number") == true)
  }
}
