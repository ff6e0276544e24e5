package import Clockwork

/// A time at which a schedule is due.
package struct Tick: Sendable, Equatable {
  /// The text that stands for the tick's time in the submission of a schedule.
  package static let placeholder = "{{$tick}}"
  /// `|url` changes nothing, because a time needs no encoding in a URL or a form.
  package static let spellings = [placeholder, "{{$tick|url}}"]

  package let time: Timestamp
  /// Identifies the tick among those of its schedule. In a time zone it is the local time, because two coordinators
  /// whose zone files differ give the same tick different values of `time`.
  package let key: String

  init(seconds: Int64) {
    time = Timestamp(seconds: seconds)
    key = time.rfc3339
  }

  /// - Parameter isRepeat: whether the zone's clocks show `local` for the second time.
  init(seconds: Int64, local: Int64, in zone: String, isRepeat: Bool) {
    time = Timestamp(seconds: seconds)
    key = "\(Timestamp(seconds: local).rfc3339.dropLast())[\(zone)]\(isRepeat ? "#2" : "")"
  }

  package var text: String { time.rfc3339 }

  package func filling(_ submission: [UInt8]) -> [UInt8] {
    Self.spellings.reduce(submission) { $0.replacing($1.utf8, with: text.utf8) }
  }
}

extension Timestamp {
  init(seconds: Int64) { self.init(milliseconds: seconds * 1_000) }

  /// A time outside of the years 1970 to 9000 can only come from a broken clock, and is clamped.
  var seconds: Int64 { min(max(0, milliseconds / 1_000), 221_845_392_000) }
}
