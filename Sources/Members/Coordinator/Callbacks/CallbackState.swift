import Clockwork
import JSON

/// The delivery state of a batch's callback (the webhook sent when the batch ends).
enum CallbackState: Equatable, Sendable {
  /// Not delivered yet. The values are the number of calls so far and the error of the last one.
  case pending(calls: Int, error: String?)
  case ended(CallbackEnd)

  var isPending: Bool { if case .pending = self { true } else { false } }

  /// Decodes the JSON that the journal stores. Returns nil if it is malformed.
  init?(_ bytes: ArraySlice<UInt8>) {
    guard let json = try? JSONValue.parse(bytes), let calls = json["calls"]?.int else { return nil }
    let error = json["error"]?.string
    if json["pending"]?.bool == true {
      self = .pending(calls: calls, error: error)
    } else if let at = json["at_ms"]?.int {
      self = .ended(CallbackEnd(at: Timestamp(milliseconds: Int64(at)), calls: calls, error: error))
    } else {
      return nil
    }
  }

  var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      switch self {
      case .pending(let calls, let error):
        $0.member("pending", true)
        $0.member("calls", calls)
        $0.member("error", ifPresent: error)
      case .ended(let end):
        $0.member("at_ms", end.at.milliseconds)
        $0.member("calls", end.calls)
        $0.member("error", ifPresent: end.error)
      }
    }
    return writer.bytes
  }

  /// Writes the state into the response of `GET /batches/{id}`.
  func write(into writer: inout JSONWriter) {
    switch self {
    case .pending(let calls, let error):
      writer.member("state", "pending")
      writer.member("attempts", calls)
      writer.member("error", ifPresent: error)
    case .ended(let end):
      writer.member("state", end.error == nil ? "delivered" : "failed")
      writer.member("attempts", end.calls)
      writer.member("ended_at", end.at.rfc3339)
      writer.member("error", ifPresent: end.error)
    }
  }
}

/// The final outcome of a callback, which was either delivered or abandoned.
struct CallbackEnd: Equatable, Sendable {
  let at: Timestamp
  /// The number of calls made, including the recorded calls of earlier coordinators.
  let calls: Int
  /// Why the callback was abandoned. Nil if it was delivered.
  let error: String?
}
