import Clockwork
import JSON
import Loop
import Net

/// Reads a batch's results from one on, and resumes at its cursor when the connection is cut or silent, also at another
/// coordinator: `seq` rises by one, so that nothing is missed and nothing comes twice.
///
/// Guarded by: the loop's thread, on which commands run.
final class ResultReader: @unchecked Sendable {
  private let client: ClusterClient
  private let id: String
  /// The last `seq` that was handed out; in input order, the last index plus 1.
  private(set) var after: Int
  /// How the results that are wanted must have ended; empty for any.
  private let statuses: [String]
  private let isInOrder: Bool
  private let validates: Bool
  private let line: (ArraySlice<UInt8>) -> Void
  private let pause: () -> Void
  /// Doubles while streams time out empty: a released coordinator sends no heartbeats, and may search for long.
  private var silenceLimit = ClusterClient.silenceLimit

  /// - Parameters:
  ///   - validates: false if `line` only copies the bytes, which the coordinator has validated.
  ///   - line: takes each result, one line without its line break.
  ///   - pause: called when all that has come was handed out: the moment to flush.
  init(
    _ client: ClusterClient, _ id: String, after: Int, statuses: [String] = [], isInOrder: Bool = false,
    validates: Bool = true,
    line: @escaping (ArraySlice<UInt8>) -> Void,
    pause: @escaping () -> Void = {}
  ) {
    (self.client, self.id, self.after, self.statuses) = (client, id, after, statuses)
    (self.isInOrder, self.validates, self.line, self.pause) = (isInOrder, validates, line, pause)
  }

  /// - Parameter follow: stay until the batch has ended.
  func read(follow: Bool) async throws(Failure) {
    // Runs only while results exist and cannot be read, because a running batch may have none for any time.
    var patience: Patience?
    var hadEnded = false
    while true {
      let start = after
      var failure: Failure?
      do throws(Failure) { try await readOnce(follow: follow) } catch {
        guard error.status == .unreachable, !Task.isCancelled else { throw error }
        failure = error
      }
      if failure == nil, !follow || hadEnded && after == start { return }
      if after > start || failure?.code == ClusterClient.silent { patience = nil }
      if follow, failure == nil || after == start {
        // A response also ends when its coordinator does: only the batch knows whether this was all.
        guard let batch = BatchStatus(try await client.poll("/batches/\(id)")) else { return }
        hadEnded = batch.hasEnded
        if !hadEnded { patience = nil }
        if hadEnded, failure == nil {
          if statuses.isEmpty, after >= batch.done { return }
          continue
        }
      }
      patience = patience ?? Patience(client)
      if let failure { try await patience?.wait(after: failure) } else { try await patience?.pause() }
    }
  }

  static func index(of line: ArraySlice<UInt8>) -> Int? {
    var layout = FixedLayoutReader(line)
    if line.last == UInt8(ascii: "}"), layout.skip("{\"seq\":"), layout.nonNegativeInteger() != nil,
      layout.skip(",\"index\":")
    {
      return layout.nonNegativeInteger()
    }
    return (try? JSONValue.parse(line))?["index"]?.int
  }

  private func seq(of line: ArraySlice<UInt8>) -> Int? {
    if isInOrder { return Self.index(of: line).map { $0 + 1 } }
    var layout = FixedLayoutReader(line)
    if !validates, line.last == UInt8(ascii: "}"), layout.skip("{\"seq\":"), let seq = layout.nonNegativeInteger(),
      layout.skip(",")
    {
      return seq
    }
    var seq: Int?
    let result = try? JSONValue.parse(line) { key, value in
      if case "seq" = key { seq = value.int }
    }
    return result == nil ? nil : seq
  }

  private func readOnce(follow: Bool) async throws(Failure) {
    var lines = LineSplitter()
    var isEmpty = true
    let wanted = statuses.isEmpty ? "" : "&status=\(statuses.joined(separator: ","))"
    let query = "\(isInOrder ? "order=index&from" : "after")=\(after)\(follow ? "&follow=true" : "")\(wanted)"
    do throws(Failure) {
      try await client.follow("/batches/\(id)/results?\(query)&heartbeat=true", silence: silenceLimit) { [self] chunk in
        (isEmpty, silenceLimit) = (false, ClusterClient.silenceLimit)
        try? lines.feed(chunk) { line, _ in
          // A line without a number is no result: a heartbeat, or a summary at the end.
          guard let seq = seq(of: line), seq > after else { return }
          after = seq
          self.line(line)
        }
        pause()
        return true
      }
    } catch {
      if isEmpty, error.code == ClusterClient.silent { silenceLimit = min(silenceLimit * 2, .seconds(3_600)) }
      throw error
    }
    // A proxy that ends a response by closing the connection hides that it was cut off.
    guard lines.bufferedBytes == 0 else { throw Failure("the result stream ended in mid-line", status: .unreachable) }
  }
}
