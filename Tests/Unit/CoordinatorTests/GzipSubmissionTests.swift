import HTTP
import JSON
import Loop
import Testing

@testable import Coordinator

@Suite(.timeLimit(.minutes(5))) struct GzipSubmissionTests {
  private static let lines = "application/x-ndjson"

  @Test("gzipped NDJSON and JSON are accepted under any name of the coding", arguments: ["gzip", "x-gzip", "GZIP"])
  func taken(_ name: String) async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1")
      let lines = (0..<3_000).map { "{\"task\":\"echo\",\"args\":\($0)}\n" }.joined()
      let stream = try await coordinator.send(
        "POST", "/batches", bytes: GzipWriter.stored(lines), type: Self.lines, headers: ["Content-Encoding": name])
      #expect(stream.status == 202, "\(stream.text)")
      let document = try await coordinator.send(
        "POST", "/batches", bytes: GzipWriter.stored(#"{"name":"n","tasks":[{"task":"echo"},{"task":"echo"}]}"#),
        headers: ["Content-Encoding": name])
      #expect(try document.json["total"]?.int == 2 && document.json["name"]?.string == "n")
      let batch = try await coordinator.done(try #require(stream.headers["Location"]))
      #expect(batch["ok"]?.int == 3_000)
    }
  }

  @Test("several gzip members form one stream, even if a line spans members")
  func members() async throws {
    try await TestCoordinator.run { coordinator in
      let bytes =
        GzipWriter.stored("{\"task\":\"echo\"}\n{\"ta") + GzipWriter.stored("") + GzipWriter.stored("sk\":\"echo\"}")
      let response = try await coordinator.send(
        "POST", "/batches", bytes: bytes, type: Self.lines, headers: ["Content-Encoding": "gzip"])
      #expect(try response.json["total"]?.int == 2, "\(response.text)")
    }
  }

  @Test("invalid or truncated gzip, or trailing data, is rejected with the byte offset, and nothing is stored")
  func bad() async throws {
    let whole = GzipWriter.stored("{\"task\":\"echo\"}\n")
    let document = GzipWriter.stored("{\"tasks\":[{\"task\":\"echo\"}]}")
    let cases: [(bytes: [UInt8], type: String, word: String)] = [
      (Array("{\"task\":\"echo\"}\n".utf8), Self.lines, "1f 8b, at byte 1"),
      ([], Self.lines, "is truncated, at byte 0"),
      (Array(whole.dropLast()), Self.lines, "is truncated"), (whole + [0], Self.lines, "at byte \(whole.count + 1)"),
      (Array(document.dropLast(9)), "application/json", "is truncated"),
      (document + document.prefix(5), "application/json", "is truncated"),
    ]
    try await TestCoordinator.run { coordinator in
      for (bytes, type, word) in cases {
        let response = try await coordinator.send(
          "POST", "/batches", bytes: bytes, type: type, headers: ["Content-Encoding": "gzip", "Idempotency-Key": "k"])
        #expect(response.status == 400, "\(response.text)")
        #expect(try response.json["detail"]?.string?.contains(word) == true, "\(response.text)")
      }
      #expect(coordinator.journal.byteCount == 0 && coordinator.service.dispatcher.runningBatches == 0)
    }
  }

  @Test("errors in gzipped NDJSON are reported by their line in the decompressed text")
  func errorLines() async throws {
    try await TestCoordinator.run { coordinator in
      let response = try await coordinator.send(
        "POST", "/batches", bytes: GzipWriter.stored("{\"task\":\"echo\"}\n\n{no\n"), type: Self.lines,
        headers: ["Content-Encoding": "gzip"])
      #expect(try response.status == 400 && response.json["line"]?.int == 3, "\(response.text)")
    }
  }

  @Test(
    "other or stacked codings are rejected with Accept-Encoding: gzip", arguments: ["br", "gzip, gzip"])
  func otherCodings(_ name: String) async throws {
    try await TestCoordinator.run { coordinator in
      let response = try await coordinator.send(
        "POST", "/batches", body: #"{"tasks":[{"task":"echo"}]}"#, headers: ["Content-Encoding": name])
      #expect(response.status == 415 && response.headers["Accept-Encoding"] == "gzip")
      #expect(try response.json["detail"]?.string?.contains("gzip") == true)
    }
  }

  @Test("the same text with the same idempotency key is the same submission, whether gzipped or not")
  func idempotency() async throws {
    try await TestCoordinator.run { coordinator in
      for (form, text) in [
        (Self.lines, "{\"task\":\"echo\"}\n"), ("application/json", #"{"tasks":[{"task":"echo"}]}"#),
      ] {
        let gzip: HTTPHeaders = ["Content-Encoding": "gzip", "Idempotency-Key": form]
        let first = try await coordinator.send(
          "POST", "/batches", body: text, type: form, headers: ["Idempotency-Key": form])
        let again = try await coordinator.send(
          "POST", "/batches", bytes: GzipWriter.stored(text), type: form, headers: gzip)
        #expect(first.status == 202 && again.status == 200, "\(again.text)")
        #expect(again.headers["Location"] == first.headers["Location"])
        let other = try await coordinator.send(
          "POST", "/batches", bytes: GzipWriter.stored(text + " "), type: form, headers: gzip)
        #expect(other.status == 422)
        let torn = try await coordinator.send(
          "POST", "/batches", bytes: Array(GzipWriter.stored(text).dropLast()), type: form, headers: gzip)
        #expect(torn.status == 400)
      }
    }
  }

  @Test("a document that decompresses to more than 64 MiB is rejected with 413")
  func largeDocument() async throws {
    try await TestCoordinator.run { coordinator in
      let whitespace = GzipWriter.run(of: 0x20, copies: 4_064)
      let bytes = (0..<65).reduce(into: GzipWriter.stored("{")) { bytes, _ in bytes += whitespace }
      #expect(bytes.count < 1 << 20)
      let response = try await coordinator.send(
        "POST", "/batches", bytes: bytes, headers: ["Content-Encoding": "gzip"])
      #expect(response.status == 413 && response.text.contains("64 MiB"), "\(response.text)")
      #expect(coordinator.journal.byteCount == 0)
    }
  }

  @Test("a highly compressed stream is decompressed in slices, so other requests are served meanwhile")
  func slices() async throws {
    try await TestCoordinator.run { coordinator in
      // Blank lines, which the parser ignores.
      let whitespace = GzipWriter.run(of: 0x20, copies: 4_000) + GzipWriter.stored("\n")
      let bytes = (0..<4).reduce(into: GzipWriter.stored("{\"task\":\"echo\"}\n")) { bytes, _ in bytes += whitespace }
      let finished = CompletionFlag()
      let submission = coordinator.loop.spawn {
        defer { finished.isSet = true }
        return try await coordinator.send(
          "POST", "/batches", bytes: bytes, type: Self.lines,
          headers: ["Content-Encoding": "gzip", "Idempotency-Key": "k"])
      }
      try await coordinator.until { coordinator.service.keys.isUsed(ScopedKey("k", owner: nil)) }
      #expect(try await coordinator.get("/healthz").status == 200)
      #expect(!finished.isSet)
      let response = try await submission.value
      #expect(try response.status == 202 && response.json["total"]?.int == 1, "\(response.text)")
    }
  }
}

/// Guarded by: the loop's thread.
private final class CompletionFlag: @unchecked Sendable {
  var isSet = false
}
