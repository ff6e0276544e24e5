import Clockwork
package import JSON

/// An error for an invalid `limit` object, which sets the rate and concurrency limit (`TaskLimit`) of a group of tasks.
package struct TaskLimitError: Error, Sendable {
  /// The invalid field; nil if the error concerns the whole object.
  package let field: String?
  /// The part of the message that follows the field name, such as "must be ...".
  package let requirement: String

  package var message: String { "\(field ?? "limit") \(requirement)" }
}

extension TaskLimit {
  /// The valid range of `rate_per_s`. The minimum is about one start a day.
  package static let rateRange = 0.000_01...1_000_000.0
  /// The valid range of `outage_timeout_s`, up to 30 days.
  package static let outageSecondsRange = 0.001...2_592_000.0

  /// Parses an object such as `{"rate_per_s":5,"concurrency":2,"auto":true,"outage_timeout_s":60}`. At least one of the
  /// first three members is required. `auto` makes the limit adapt to the host's responses, and `outage_timeout_s` is
  /// how long tasks then wait for a host that is down.
  package init(json: JSONValue) throws(TaskLimitError) {
    self.init()
    let expected = "an object with at least one of rate_per_s, concurrency and \"auto\":true"
    guard json.kind == .object else { throw Self.invalid(nil, expected, json) }
    try json.forEachMember { key, value throws(TaskLimitError) in try read(key, value) }
    guard isAuto || outageTimeout == nil else {
      throw TaskLimitError(field: "outage_timeout_s", requirement: "needs \"auto\":true")
    }
    guard self != TaskLimit() else { throw Self.invalid(nil, expected, json) }
  }

  /// Writes the members into an open object.
  package func write(into object: inout JSONWriter) {
    if let ratePerSecond { object.member("rate_per_s", ratePerSecond) }
    if let concurrency { object.member("concurrency", concurrency) }
    if isAuto { object.member("auto", true) }
    if let outageTimeout { object.member("outage_timeout_s", outageTimeout.inSeconds) }
  }

  private mutating func read(_ key: JSONKey, _ value: JSONValue) throws(TaskLimitError) {
    switch key {
    case "rate_per_s":
      guard let rate = value.double, Self.rateRange.contains(rate) else {
        throw Self.invalid(key.string, "a number from 0.00001 (about one a day) to 1000000", value)
      }
      ratePerSecond = rate
    case "concurrency":
      guard let number = value.int, number > 0 else { throw Self.invalid(key.string, "an integer from 1", value) }
      concurrency = number
    case "auto":
      guard let isAuto = value.bool else { throw Self.invalid(key.string, "true or false", value) }
      self.isAuto = isAuto
    case "outage_timeout_s":
      guard let seconds = value.double, Self.outageSecondsRange.contains(seconds) else {
        throw Self.invalid(key.string, "a number of seconds from 0.001 to 2592000 (30 days)", value)
      }
      outageTimeout = .seconds(seconds)
    default:
      throw TaskLimitError(
        field: key.truncated,
        requirement: "is not a field of a limit; use rate_per_s, concurrency, auto or outage_timeout_s")
    }
  }

  private static func invalid(_ field: String?, _ expected: String, _ value: JSONValue) -> TaskLimitError {
    TaskLimitError(
      field: field, requirement: "must be \(expected)" + (value.bytes.count <= 60 ? ", not \(value.text)" : ""))
  }
}
