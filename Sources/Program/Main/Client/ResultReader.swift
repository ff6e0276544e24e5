import Clockwork
import JSON
import Loop
import Net

/// Streams a batch's results from a given position. If the connection drops or times out, the reader resumes from its
/// cursor, possibly at another coordinator. Results have consecutive sequence numbers (`seq`), so none is missed or
/// delivered twice.
///
/// Guarded by: the loop's thread, on which commands run.
final class ResultReader: @unchecked Sendable {
  private let client: ClusterClient
  private let id: String
  /// The cursor: the `seq` of the last delivered result or, if `isInOrder` is true, that result's task index plus 1.
  private(set) var after: Int
  /// Only results with one of these statuses are read. Empty means all results.
  private let statuses: [String]
  /// Whether results are read in input order instead of completion order.
  private let isInOrder: Bool
  private let validates: Bool
  private let line: (ArraySlice<UInt8>) -> Void
  private let pause: () -> Void
  /// The stream's idle timeout. It doubles each time a stream times out without any data, because older coordinators
  /// send no heartbeats and may take a long time to find a matching result.
  private var silenceLimit = ClusterClient.silenceLimit

  /// - Parameters:
  ///   - validates: whether to validate each result as JSON. Pass false if `line` only copies the bytes, which the
  ///     coordinator has already validated.
  ///   - line: called with each result, as one line without the line break.
  ///   - pause: called after all data received so far has been delivered, so that the caller can flush its output.
  init(
    _ client: ClusterClient, _ id: String, after: Int, statuses: [String] = [], isInOrder: Bool = false,
    validates: Bool = true,
    line: @escaping (ArraySlice<UInt8>) -> Void,
    pause: @escaping () -> Void = {}
  ) {
    (self.client, self.id, self.after, self.statuses) = (client, id, after, statuses)
    (self.isInOrder, self.validates, self.line, self.pause) = (isInOrder, validates, line, pause)
  }

  /// - Parameter follow: whether to keep reading until the batch has ended.
  func read(follow: Bool) async throws(Failure) {
    // The retry deadline applies only while results exist but cannot be read. It is reset otherwise, because a running
    // batch may produce no results for any length of time.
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
        // A response also ends when the coordinator shuts down, so check the batch's status to see whether more results
        // remain.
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

  /// Extracts the task index from a result line.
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
          // A line without a sequence number is a heartbeat or the final summary, not a result.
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
    // If a proxy ends responses by closing the connection, a truncated response looks complete except for its partial
    // last line.
    guard lines.bufferedBytes == 0 else { throw Failure("the result stream ended in mid-line", status: .unreachable) }
  }
}
