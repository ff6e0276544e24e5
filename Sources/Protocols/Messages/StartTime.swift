/// Constants for scheduled start times, shared by coordinators and nodes. A user sets such a time with a task's
/// `start_at` field, or with a `wait_until` step in a flow (a multi-step task).
package enum StartTime {
  /// How long before its start time a task is sent to its node, so that the node can open the connection in advance.
  package static let leadTime = Duration.seconds(2)
  /// The maximum delay after a task's start time that still counts as on time. A task that starts or sends its request
  /// after a longer delay is reported as late.
  package static let toleranceMilliseconds = 50.0
  /// A description of the valid format, for error messages.
  package static let formatDescription = "an RFC 3339 time with its offset, such as 2027-01-31T12:00:00+01:00"
}
