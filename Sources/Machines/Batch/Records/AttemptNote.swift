package import Clockwork
package import JSON

/// A failed attempt, as it is shown to users and stored in the journal.
package struct AttemptNote: Sendable {
  package let attempt: Int
  package let node: String
  package let startedAt: Timestamp
  package let endedAt: Timestamp
  /// The error object.
  package let error: JSONValue
  /// The shard whose response reported the failure. Nil if the attempt was lost, or if the first release wrote the
  /// record.
  let shard: UUIDv7?

  /// - Parameter timestamp: converts a monotonic instant to wall-clock time.
  package init(_ failed: FailedAttempt, reportedBy shard: UUIDv7?, _ timestamp: (Instant) -> Timestamp) {
    attempt = failed.attempt
    node = failed.node
    self.shard = shard
    startedAt = timestamp(failed.startedAt)
    endedAt = timestamp(failed.endedAt)
    error = Self.withoutBody(JSONValue(trusted: failed.error))
  }

  /// Removes the HTTP response body from an error. Notes stay in memory, and only the last attempt's body is useful.
  private static func withoutBody(_ error: JSONValue) -> JSONValue {
    guard error["http"]?["body"] != nil else { return error.detached }
    return .object { copy in
      error.forEachMember { key, value in
        guard key == "http" else { return copy.member(key.string, value) }
        copy.object("http") { http in value.forEachMember { if !($0 == "body") { http.member($0.string, $1) } } }
      }
    }
  }

  /// Decodes a note. Returns nil if the bytes are not a valid note.
  package init?(_ bytes: [UInt8]) {
    guard let json = try? JSONValue.parse(bytes), let attempt = json["attempt"]?.int,
      let node = json["node"]?.string, let started = json["started_ms"]?.int, let ended = json["ended_ms"]?.int,
      let error = json["error"]
    else { return nil }
    self.attempt = attempt
    self.node = node
    self.error = error
    shard = json["shard"]?.string.flatMap { UUIDv7($0) }
    startedAt = Timestamp(milliseconds: Int64(started))
    endedAt = Timestamp(milliseconds: Int64(ended))
  }

  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("attempt", attempt)
      $0.member("node", node)
      $0.member("started_ms", startedAt.milliseconds)
      $0.member("ended_ms", endedAt.milliseconds)
      $0.member("error", error)
      $0.member("shard", ifPresent: shard?.text)
    }
    return writer.bytes
  }
}
