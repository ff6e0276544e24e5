internal import Glibc
internal import JSON
package import Loop
internal import Messages
internal import Net

/// A standalone rate limiter for a process that is not a node's worker. The process asks for a permit before each HTTP
/// request, and then reports the outcome. Messages and replies are JSON lines on two pipes.
///
/// Guarded by: the thread of its loop.
package final class PermitServer {
  package struct Failure: Error, CustomStringConvertible {
    package let description: String
  }

  /// The owner of all permits. It has no task, and its own rate limiter.
  private let owner: PermitTable.Owner
  private var table: PermitTable?
  private var lines = LineSplitter(limit: Limits.permitLineBytes)
  private var input: PipeReader?
  private var output: PipeWriter?
  private var unreadReplies = UnreadReplies()
  private var continuation: UnsafeContinuation<Void, any Error>?

  /// Serves permits until the other process closes either pipe.
  package static func serve(input: Int32, output: Int32, on loop: EventLoop) async throws {
    let server = PermitServer(on: loop)
    defer { server.close() }
    try await withUnsafeThrowingContinuation { continuation in
      server.continuation = continuation
      do { try server.open(input, output, on: loop) } catch { server.end(error) }
    }
  }

  private init(on loop: EventLoop) {
    owner = PermitTable.Owner(context: .standalone(on: loop))
    table = PermitTable(on: loop) { [unowned self] number, reply in
      output?.write { $0 += reply.line(for: number) }
      if unreadReplies.overflows(isCongested: output?.isCongested == true) {
        end(Failure(description: "its replies are not read"))
      }
    }
  }

  private func open(_ reading: Int32, _ writing: Int32, on loop: EventLoop) throws {
    for descriptor in [reading, writing] {
      var status = stat()
      // Accept only pipes. A terminal would remain in non-blocking mode after this process exits, which would affect
      // the user's shell.
      guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFIFO else {
        throw Failure(description: "standard input and output must be pipes; this command is for programs")
      }
      _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
    }
    output = try PipeWriter(writing, on: loop, onDrained: {}, onBroken: { [weak self] in self?.end(nil) })
    input = try PipeReader(
      reading, on: loop, onData: { [weak self] in self?.receive($0) }, onEnd: { [weak self] in self?.end(nil) })
  }

  private func receive(_ bytes: Span<UInt8>) {
    let chunk = bytes.withUnsafeBufferPointer { Array($0) }
    do throws(LineSplitter.TooLong) {
      try lines.feed(chunk) { line, number in
        guard let message = (try? JSONValue.parse(line)).flatMap({ PermitMessage($0, now: WallClock.now) }) else {
          return end(Failure(description: "line \(number) is not a JSON object with a permit or an outcome"))
        }
        table?.handle(message) { _ in owner }
      }
    } catch {
      end(Failure(description: "line \(error.line) has more than \(lines.limit) bytes"))
    }
  }

  private func end(_ error: (any Error)?) {
    continuation.take()?.resume(with: error.map { .failure($0) } ?? .success(()))
  }

  private func close() {
    table.take()?.releaseAll()
    input?.close()
    output?.close()
  }
}
