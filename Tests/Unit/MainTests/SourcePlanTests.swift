import FakeCoordinators
import Flags
import Glibc
import HTTP
import JSON
import Net
import Testing

@testable import Main

@Suite struct SourcePlanTests {
  private func plan(_ arguments: String...) throws(UsageError) -> SourcePlan {
    try SubmitPlan(try FlagScanner(Command.submit.flags).scan(arguments, environment: { _ in nil })).source
  }

  @Test(
    "a usage error names the flag",
    arguments: [
      (["--arg", "a=1", "f"], "flag --arg: needs --task"), (["--task", "http", "--arg", "url"], "flag --arg: "),
      (["--template", "{}", "--task", "http", "f"], "flag --task: "), (["--format", "xlsx", "f"], "flag --format: "),
      (["--template", "{oops}", "f"], "flag --template: is not valid JSON: line 1, column 2: "),
      (["--template", "/nowhere/at/all", "f"], "flag --template: '/nowhere/at/all' is neither a JSON object nor a"),
      (["--template", #"{"task":"http"}"#], "FILE: is missing"),
      (["--template", #"{"task":"http","timeout":1}"#, "f"], "flag --template: "),
      (["--task", "http", "--arg", "url={{url}}"], "flag --arg: has a {{placeholder}}"),
      (["--format", "tasks", "--task", "http", "f"], "flag --format: "),
    ])
  func usage(_ arguments: [String], _ start: String) {
    let error = #expect(throws: UsageError.self) {
      try SubmitPlan(try FlagScanner(Command.submit.flags).scan(arguments, environment: { _ in nil }))
    }
    #expect(error?.text.hasPrefix(start) == true, "\(error?.text ?? "")")
  }

  /// Returns the request body and the request target that the coordinator receives.
  private func sent(_ arguments: String..., file: [UInt8]? = nil, ending: String = "") throws -> (String, String) {
    var path = Array("/tmp/ignareo-source-XXXXXX\(ending)".utf8CString)
    let descriptor = mkstemps(&path, Int32(ending.utf8.count))
    defer {
      close(descriptor)
      unlink(path)
    }
    let name = String(decoding: path.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    if let file { #expect(file.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) } == file.count) }
    let flags = try FlagScanner(Command.submit.flags)
      .scan(arguments + (file == nil ? [] : [name]), environment: { _ in nil })
    let source = try SubmitPlan(flags).source
    let input = try source.input()
    let body = Body()
    return try FakeCoordinator.serveCommand { exchange, _ in
      exchange.collectBody(upTo: 1 << 20) { result in
        guard case .success(let bytes) = result else { return }
        body.text = String(decoding: bytes, as: UTF8.self)
        exchange.respond(text: "{}")
      }
    } _: { client, fake in
      _ = try await Upload(client, Submission(conversionOptions: source.conversionOptions)).send(input)
      return (body.text, fake.targets.joined())
    }
  }

  @Test("without a file, one task is built from the flags, and --arg values are JSON or else strings")
  func oneTask() throws {
    let (body, target) = try sent(
      "--task", "mine", "--arg", "url=http://a/?b=c", "--arg", "n=12.50", "--arg", "on=true", "--arg",
      "json={\"a\":[1]}",
      "--arg", "t=007", "--arg", "null=null", "--arg", "q=\"q\"")
    #expect(
      body == #"{"task":"mine","args":{"url":"http://a/?b=c","n":12.50,"on":true,"json":{"a":[1]},"t":"007","#
        + #""null":"null","q":"\"q\""}}"# + "\n")
    #expect(target == "/batches")
  }

  @Test("an HTTP version is sent as a string, but only for an http task", arguments: ["2", "1.1"])
  func httpVersion(_ version: String) throws {
    let flag = "http_version=\(version)"
    let http = try sent("--task", "http", "--arg", "url=http://a/", "--arg", flag).0
    #expect(http.contains(#""http_version":"\#(version)""#))
    #expect(try sent("--task", "mine", "--arg", flag).0.contains(#""http_version":\#(version)"#))
  }

  @Test("URL lists, tables and UTF-16 task files are converted to UTF-8 tasks during the upload")
  func made() throws {
    let urls = ["http://a.example", "http://b/"].map { #"{"task":"http","id":"\#($0)","args":{"url":"\#($0)"}}"# }
      .joined(separator: "\n")
    #expect(try sent(file: Array("a.example\n#x\nhttp://b/\n".utf8)).0 == urls + "\n")
    let table = Array("url;n\nhttp://a/;1,5\n".utf8)
    #expect(
      try sent("--template", #"{"task":"echo","args":["{{url}}","{{n|number}}"]}"#, file: table, ending: ".csv").0
        == "{\"task\":\"echo\",\"args\":[\"http://a/\",1.5]}\n")
    let lines = "{\"task\":\"echo\"}\r\n{\"task\":\"echo\"}\r\n"
    #expect(try sent(file: lines.utf16.flatMap { [UInt8($0), 0] }).0 == lines)
    let document = #"[{"task":"echo"}]"#
    #expect(
      try sent(file: [0xff, 0xfe] + document.utf16.flatMap { [UInt8($0), 0] }).0 == #"{"tasks":[{"task":"echo"}]}"#)
  }

  @Test("a gzipped URL list is decompressed, because the tasks made from it are sent uncompressed")
  func compressed() throws {
    // The gzipped lines `http://a/` and `http://b/`.
    let list: [UInt8] = [
      0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00, 0x00, 0x02, 0x03, 0xcb, 0x28, 0x29, 0x29, 0xb0, 0xd2, 0xd7, 0x4f,
      0xd4, 0xe7, 0xca, 0x80, 0xb0, 0x92, 0xf4, 0xb9, 0x00, 0xa8, 0x39, 0x17, 0x9f, 0x14, 0x00, 0x00, 0x00,
    ]
    let (body, _) = try sent(file: list, ending: ".txt.gz")
    #expect(body.split(separator: "\n").count == 2 && body.contains("http://b/"))
  }

  @Test("an unknown column is rejected before the upload, and an invalid row during the upload")
  func refused() throws {
    let name = #expect(throws: Failure.self) {
      try sent("--template", #"{"task":"echo","args":"{{urll}}"}"#, file: Array("url,b\n1,2\n".utf8))
    }
    #expect(name?.status == .usage && name?.text.contains("did you mean {{url}}?") == true, "\(name?.text ?? "")")
    let row = #expect(throws: Failure.self) { try sent(file: Array("http://a/\nhello\n".utf8)) }
    #expect(
      row?.status == .failed && row?.text.contains(": line 2: 'hello' is not a valid URL") == true, "\(row?.text ?? "")"
    )
    let none = #expect(throws: Failure.self) {
      try sent("--template", #"{"task":"echo","args":"{{b}}"}"#, file: Array("url,b\n,\n".utf8))
    }
    #expect(none?.text.contains("contains no tasks") == true, "\(none?.text ?? "")")
  }
}

/// Guarded by: the loop's thread.
private final class Body: @unchecked Sendable {
  var text = ""
}
