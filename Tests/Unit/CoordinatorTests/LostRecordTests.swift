import Batch
import Clockwork
import Glibc
import JSON
import Loop
import Testing

@testable import Coordinator
@testable import Journals

/// Tests that requests about an ended batch report which of its records were lost on disk.
@Suite(.timeLimit(.minutes(2))) struct LostRecordTests {
  private static let count = 20

  /// Runs twenty tasks, which fail with `error` or succeed if it is nil. Then stops the coordinator, applies `change`
  /// to the batch's directory, and runs `body` against a new coordinator.
  private static func restart(
    error: String? = nil, _ change: (_ path: String) throws -> Void,
    _ body: @escaping @Sendable (TestCoordinator, _ path: String) async throws -> Void
  ) async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1") { shard in
        guard let error else { return shard.completeAll() }
        for task in shard.tasks { shard.fail(task, error) }
        shard.end()
      }
      let tasks = (0..<count).map { #"{"task":"echo","args":"task \#($0)."}"# }.joined(separator: ",")
      let path = try await coordinator.submit("[\(tasks)]", query: "?repeatable=false")
      _ = try await coordinator.done(path)
      return path
    }
    try change(directory.path + path)
    try await TestCoordinator.run(in: directory.path) { try await body($0, path) }
  }

  private static func size(_ path: String) -> off_t {
    var status = stat()
    return stat(path, &status) == 0 ? status.st_size : -1
  }

  /// Appends a copy of the log's second half to the log.
  private static func repeatEnd(of path: String) throws {
    let file = try File(path, [.readWrite, .append])
    let bytes = try file.read(1 << 20, at: 0)
    try file.write(bytes.suffix(bytes.count / 2))
  }

  @Test("a retry reports its lost tasks, and so does the original batch")
  func retry() async throws {
    try await Self.restart(error: #"{"code":"timeout","message":"it took too long","retryable":false}"#) { path in
      try RestartTests.flip("task 7.", in: "\(path)/tasks.log")
    } _: { coordinator, path in
      let response = try await coordinator.send("POST", "\(path)/retry")
      let retry = try response.json
      #expect(response.status == 202 && retry["total"]?.int == Self.count - 1, "\(response.text)")
      #expect(retry["damage"]?.string?.hasPrefix("1 of the tasks") == true, "\(response.text)")
      let old = try await coordinator.get(path).json
      #expect(old["damage"]?.string == "1 tasks are lost, the first of them 7", "\(old)")
    }
  }

  @Test("a retry fails and creates no batch if all its tasks are lost")
  func retryOfNothing() async throws {
    try await Self.restart(error: #"{"code":"timeout","message":"it took too long","retryable":false}"#) { path in
      truncate("\(path)/tasks.log", 0)
    } _: { coordinator, path in
      let response = try await coordinator.send("POST", "\(path)/retry")
      #expect(response.status == 409 && response.text.contains("20 of the tasks to retry are lost"))
    }
  }

  @Test("a batch reports lost results before any client has read them")
  func document() async throws {
    try await Self.restart { path in
      truncate("\(path)/results.log", Self.size("\(path)/results.log") / 2)
    } _: { coordinator, path in
      let document = try await coordinator.get(path).json
      #expect(document["damaged"]?.bool == true && document["damage"]?.string?.contains("results are lost") == true)
    }
  }

  @Test("results that appear twice in the log are served once")
  func repeated() async throws {
    try await Self.restart { path in
      try Self.repeatEnd(of: "\(path)/results.log")
      #expect(try Self.offline(path).lines == Self.count)
    } _: { coordinator, path in
      let lines = try await coordinator.get("\(path)/results").lines
      #expect(lines.compactMap { $0["seq"]?.int } == Array(1...Self.count))
      #expect(try await coordinator.get(path).json["damaged"] == nil)
    }
  }

  /// Reads the results without a coordinator.
  private static func offline(_ path: String) throws -> (lines: Int, corruption: String?) {
    let parts = path.split(separator: "/batches/").map(String.init)
    var lines = 0
    let corruption = try JournalReader.readResults(of: UUIDv7(parts[1])!, in: parts[0], after: 0) { _ in
      lines += 1
      return true
    }
    return (lines, corruption)
  }

  @Test("reading a data directory without a coordinator reports how many results are missing")
  func withoutCoordinator() async throws {
    try await Self.restart { path in
      let log = "\(path)/results.log"
      #expect(try Self.offline(path) == (Self.count, nil))
      truncate(log, Self.size(log) / 2)
      let half = try Self.offline(path)
      #expect(half.lines < Self.count && half.lines > 0)
      #expect(half.corruption?.hasSuffix("\(Self.count - half.lines) of 20 results are missing") == true, "\(half)")
      truncate(log, 0)
      #expect(try Self.offline(path) == (0, "20 of 20 results are missing"))
      unlink(log)
      #expect(try Self.offline(path) == (0, "results.log is missing; 20 of 20 results are missing"))
    } _: { _, _ in
    }
  }

  @Test("an empty batch directory is removed, and the removal is reported")
  func emptied() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let opening = try JournalOpening(directory.path)
    defer { opening.close() }
    let path = "\(directory.path)/batches/01980000-0000-7000-8000-000000000001"
    mkdir(path, 0o700)
    #expect(opening.readBatches().removed == [path])
    #expect(access(path, F_OK) != 0)
  }
}
