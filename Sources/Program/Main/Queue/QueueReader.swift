import Batch
import Flags
import IgnareoClient
import JSON
import Job
import Loop

/// Implements `ignareo queue NAME results`. For each page of results, it writes the page to standard output, saves the
/// cursor (the position after the page) to the `--cursor` file, and only then acknowledges the page, which allows the
/// queue to delete those results.
struct QueueReader {
  static let flags: [AnyFlag] = [
    Flag("cursor", .value("FILE"), "continue from the position in FILE, save it, and acknowledge", env: .read),
    Flag("follow", .boolean, "wait for more results until interrupted", env: .read),
  ]

  struct Options: Sendable {
    fileprivate let cursorPath: String?
    /// Nil to start at the oldest result.
    fileprivate private(set) var cursor: String?
    fileprivate let follows: Bool
    /// A lock that prevents a concurrent command, such as a cron job, from printing the same results. The lock is on a
    /// separate file because each save replaces the cursor file.
    private var lock: OutputFile?

    init(_ flags: ScannedFlags) throws(UsageError) {
      cursorPath = flags.text("cursor")
      follows = flags.has("follow")
      guard let path = cursorPath else { return }
      lock = try OutputFile("\(path).lock", flag: "cursor")
      let shown = "'\(Table.printable(path))'"
      let bytes: [UInt8]
      do { bytes = try File.contentsIfExists(at: path, limit: 16 << 10) ?? [] } catch {
        throw flags.error("cursor", "cannot read \(shown): \(error.reason)")
      }
      // Drop whitespace and control characters, such as the final newline.
      let text = String(decoding: bytes.filter { $0 > 0x20 }, as: UTF8.self)
      // Refuse a file with any other content, because it may be the user's data and would be overwritten.
      guard text.isEmpty || QueueCursor(text) != nil else {
        throw flags.error("cursor", "\(shown) does not contain a cursor; name a new file to start at the oldest result")
      }
      cursor = text.isEmpty ? nil : text
    }
  }

  private let queue: QueueClient
  private let options: Options
  private let client: ClusterClient

  init(of name: String, _ options: Options, _ client: ClusterClient) {
    queue = QueueClient(client.coordinator, name: name)
    self.options = options
    self.client = client
  }

  func run() async throws(Failure) {
    // Only a queue that was created with `--hold` keeps its results until they are acknowledged.
    let holdsResults = try await client.fetchJSON(queue.path)["hold"]?.bool == true
    guard let output = try? OutputFile("-") else { throw Failure("cannot write to standard output") }
    var cursor = options.cursor
    var acknowledges = holdsResults && options.cursorPath != nil
    // Terminate the partial line, so that the first result starts on a line of its own.
    if Self.endsInPartialLine { output.add([]) }
    while true {
      let (results, next) = try await page(after: cursor)
      for result in results { output.add(result.bytes) }
      if next != cursor {
        try Failure.wrapping(output.sync)
        try save(next)
      }
      cursor = next
      // Acknowledge even an unchanged cursor, because a restarted coordinator has lost the acknowledgment.
      if acknowledges { acknowledges = try await acknowledge(next) }
      if results.isEmpty, !options.follows { return }
    }
  }

  /// Whether standard output is a file that ends in an incomplete line, left by an earlier command that was killed.
  private static var endsInPartialLine: Bool {
    guard let status = try? File.standardOutput.status(), status.isRegular, status.size > 0 else { return false }
    // Reopen the file through /proc, because the shell opened standard output only for writing.
    return (try? File("/proc/self/fd/1").read(1, at: status.size - 1))?.contains { $0 != UInt8(ascii: "\n") } == true
  }

  private func page(after cursor: String?) async throws(Failure) -> QueueClient.Page {
    let page: QueueClient.Page
    do { page = try await queue.page(after: cursor, waits: options.follows) } catch {
      guard error.code == "cursor_gone", let file = options.cursorPath else { throw client.failure(error) }
      throw Failure("\(client.failure(error))\nTo continue, write a cursor into \(Table.printable(file)).")
    }
    guard QueueCursor(page.cursor) != nil else { throw client.notACoordinator }
    return page
  }

  private func save(_ cursor: String) throws(Failure) {
    guard let path = options.cursorPath else { return }
    do throws(FileError) { try AtomicFile.write(Array("\(cursor)\n".utf8), to: path) } catch {
      throw Failure(error.text)
    }
  }

  /// - Returns: false if the client's token is not permitted to acknowledge.
  private func acknowledge(_ cursor: String) async throws(Failure) -> Bool {
    do { try await queue.acknowledge(cursor) } catch {
      guard error.code == "forbidden" else { throw client.failure(error) }
      Terminal.say("results are not acknowledged, so the queue keeps them: \(client.failure(error))")
      return false
    }
    return true
  }
}
