import Batch
import Flags
import Glibc
import IgnareoClient
import JSON
import Job
import Loop

/// Implements `ignareo queue NAME results`. For each page of results, it prints the page or gives it to the `--exec`
/// command, saves the cursor (the position after the page) to the `--cursor` file, and only then acknowledges the page,
/// which allows the queue to delete those results. The queue knows the cursor by the file's absolute path.
struct QueueReader {
  static let flags: [AnyFlag] = [
    Flag("cursor", .value("FILE"), "continue from the position in FILE, save it, and acknowledge", env: .read),
    Flag("follow", .boolean, "wait for more results until interrupted", env: .read),
    Flag(
      "exec", .value("COMMAND"), "run COMMAND with each page as input; save the cursor if it succeeds", env: .ignored),
  ]
  /// The signals that must be blocked with `--exec`.
  static let stopSignals = [SIGINT, SIGTERM]
  private static let stopTimeout = Duration.seconds(3)

  struct Options: Sendable {
    fileprivate let cursorPath: String?
    /// Nil to start at the oldest result.
    fileprivate private(set) var cursor: String?
    fileprivate let follows: Bool
    let command: String?
    /// A lock that prevents a concurrent command, such as a cron job, from printing the same results. The lock is on a
    /// separate file because each save replaces the cursor file.
    private var lock: OutputFile?

    init(_ flags: ScannedFlags) throws(UsageError) {
      cursorPath = flags.text("cursor")
      follows = flags.has("follow")
      command = flags.text("exec")
      if command?.allSatisfy(\.isWhitespace) == true { throw flags.error("exec", "the command is empty") }
      guard let path = cursorPath else {
        if command != nil { throw flags.error("exec", "needs --cursor FILE, which records the pages that succeeded") }
        return
      }
      if command == nil, !Self.outputKeepsResults { throw flags.error("cursor", Self.pipeRefusal) }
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

    /// Whether a page that was written to standard output has arrived. A pipe or a socket only buffers it.
    private static var outputKeepsResults: Bool {
      (try? File.standardOutput.status()).map { $0.isRegular || $0.isCharacterDevice } ?? false
    }

    private static let pipeRefusal = """
      standard output is not a file or a terminal. Behind a pipe or a socket, a program that crashes would lose results.
        --exec PROGRAM  gives each page to PROGRAM, and saves the cursor only if it succeeds
        >> FILE         appends the results to a file
        --exec cat      is for a log: it counts a printed page as processed, even if its reader loses it
      """
  }

  /// The name of the cursor in this file. Links are resolved, because a second name for one file would be an abandoned
  /// cursor. The file itself is replaced at each save, so only its directory can be a link.
  static func cursorName(ofFile path: String) -> String {
    let start = path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex
    guard let directory = try? Directory.resolve("\(path[..<start]).") else { return path }
    return "\(directory == "/" ? "" : directory)/\(path[start...])"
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
    if let line = options.command { return try await run(PageCommand(line, on: client.loop)) }
    guard let output = try? OutputFile("-") else { throw Failure("cannot write to standard output") }
    // Terminate the partial line, so that the first result starts on a line of its own.
    if Self.endsInPartialLine { output.add([]) }
    try await read { results throws(Failure) in
      for result in results { output.add(result.bytes) }
      try Failure.wrapping(output.sync)
    }
  }

  /// Reads until a signal arrives, which lets a running command finish its page.
  private func run(_ command: PageCommand) async throws(Failure) {
    let signal = Lock<Int32?>(nil)
    do {
      // timeout(1) sends SIGTERM twice.
      _ = try await client.untilSignal(of: Self.stopSignals, repeatable: [SIGTERM]) { number in
        signal.withLock { $0 = number }
        if command.isRunning { Terminal.say("waiting for the command to finish its page; Ctrl-C stops it") }
      } running: { _ in
        try await read(command.process)
        return .success
      }
    } catch { throw Failure(wrapping: error) }
    // SIGTERM is the normal end of a service.
    guard let number = signal.withLock({ $0 }), number != SIGTERM || !options.follows else { return }
    throw Failure("interrupted; the next start continues after the last page that succeeded", status: .interrupted)
  }

  /// Reads pages until it has caught up, or until the task is cancelled.
  ///
  /// - Parameter process: takes each page that has results. The cursor moves only if it returns.
  private func read(_ process: ([JSONValue]) async throws(Failure) -> Void) async throws(Failure) {
    var cursor = options.cursor
    // Nil unless the queue keeps results for this reader.
    var name = options.cursorPath.map(Self.cursorName)
    var hasCaughtUp = false
    while true {
      let page: QueueClient.Page
      do {
        // Acknowledge even an unchanged cursor, because a restarted coordinator may have an older one.
        if !Task.isCancelled { try await acknowledge(cursor ?? "", as: &name) }
        if hasCaughtUp || Task.isCancelled { break }
        page = try await self.page(after: cursor)
      } catch {
        if Task.isCancelled { break }
        throw error
      }
      if !page.results.isEmpty { try await process(page.results) }
      if page.cursor != cursor { try save(page.cursor) }
      cursor = page.cursor
      hasCaughtUp = page.results.isEmpty && !options.follows
    }
    if Task.isCancelled, let cursor, let name { await acknowledgeWhileStopping(cursor, as: name) }
  }

  /// Whether standard output is a file that ends in an incomplete line, left by an earlier command that was killed.
  private static var endsInPartialLine: Bool {
    guard let status = try? File.standardOutput.status(), status.isRegular, status.size > 0 else { return false }
    // Reopen the file through /proc, because the shell opened standard output only for writing.
    return (try? File("/proc/self/fd/1").read(1, at: status.size - 1))?.contains { $0 != UInt8(ascii: "\n") } == true
  }

  private func page(after cursor: String?) async throws(Failure) -> QueueClient.Page {
    let page: QueueClient.Page
    do { page = try await queue.page(after: cursor, waits: options.follows) } catch { throw failure(error) }
    guard QueueCursor(page.cursor) != nil else { throw client.notACoordinator }
    return page
  }

  private func save(_ cursor: String) throws(Failure) {
    guard let path = options.cursorPath else { return }
    do throws(FileError) { try AtomicFile.write(Array("\(cursor)\n".utf8), to: path) } catch {
      throw Failure(error.text)
    }
  }

  /// - Parameter name: the cursor's name. It is set to nil if the queue will not keep results for this reader.
  private func acknowledge(_ cursor: String, as name: inout String?) async throws(Failure) {
    guard let cursorName = name else { return }
    do { try await queue.acknowledge(cursor, name: cursorName) } catch {
      guard ["forbidden", "too_many_cursors"].contains(error.code) else { throw failure(error) }
      Terminal.say("results are not acknowledged, so the queue keeps none for this reader: \(client.failure(error))")
      name = nil
    }
  }

  /// Tries briefly, in a task that is not cancelled yet. A failure is harmless, because the next start acknowledges the
  /// cursor.
  private func acknowledgeWhileStopping(_ cursor: String, as name: String) async {
    let request = client.loop.spawn { [queue] in try await queue.acknowledge(cursor, name: name) }
    let deadline = client.loop.schedule(after: Self.stopTimeout) { request.cancel() }
    _ = await request.result
    deadline.cancel()
  }

  private func failure(_ error: ClientError) -> Failure {
    guard error.code == "cursor_gone", let file = options.cursorPath else { return client.failure(error) }
    return Failure("\(client.failure(error))\nTo continue, write a cursor into \(Table.printable(file)).")
  }
}
