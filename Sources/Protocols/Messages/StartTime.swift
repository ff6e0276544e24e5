/// The rules of `start_at` and `wait_until` that coordinators and nodes share.
package enum StartTime {
  /// How early a task is sent to its node, and sets up its connection.
  package static let lead = Duration.seconds(2)
  /// A task that acts later than this is reported as late.
  package static let toleranceMilliseconds = 50.0
  package static let requirement = "an RFC 3339 time with its offset, such as 2027-01-31T12:00:00+01:00"
}
