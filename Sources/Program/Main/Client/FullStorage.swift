import JSON

/// The `storage_full` field of a batch's status. It is present when the coordinator's data has reached the size limit
/// set by `--keep`, at which point the coordinator stops dispatching tasks.
struct FullStorage {
  private let limitBytes: Int
  /// The bytes used by running batches and by pools (stored collections of task inputs).
  private let runningBytes: Int
  /// The bytes used by the finished batches that retention keeps because they are unread.
  private let unreadBytes: Int
  /// The bytes used by finished segments (the batches that make up a queue) that cannot be deleted yet.
  private let queueBytes: Int?
  /// The coordinator's sentences on the slowest cursor, dead letters and unread batches, without their final periods.
  private let advice: [String]
  private let largestBatch: (id: String, bytes: Int)?

  init(_ json: JSONValue) {
    limitBytes = json["limit_bytes"]?.int ?? 0
    runningBytes = json["running_bytes"]?.int ?? 0
    unreadBytes = json["unread_bytes"]?.int ?? 0
    queueBytes = json["queue_bytes"]?.int
    advice = json["advice"]?.elements?.compactMap(\.string) ?? []
    largestBatch = json["largest_batch"]?.string.map { ($0, json["largest_batch_bytes"]?.int ?? 0) }
  }

  /// The message for the user: first the cause, then the fix.
  var sentences: [String] {
    let cause = "The storage limit is reached, so no task starts: --keep allows \(Quantity.bytes(limitBytes))"
    // Retention keeps at most half of the limit for unread batches, except for a minute.
    guard runningBytes > limitBytes / 2 else {
      return [
        "\(cause), and finished batches that are not read yet hold the last of it.",
        "Retention deletes such a batch a minute after its end or its latest read.",
      ]
    }
    let fix =
      "Restart the coordinator with a larger --keep, or free space: drop a pool, or cancel a batch."
    let batchSentence = largestBatch.map {
      "The largest batch holds \(Quantity.bytes($0.bytes)). `ignareo cancel \($0.id)` gives up its unfinished tasks, "
        + "and `ignareo purge` then deletes its results."
    }
    let queueSentence = queueBytes.map {
      "Finished segments of queues hold \(Quantity.bytes($0)) of that. They stay until they are acknowledged."
    }
    let unread = unreadBytes > limitBytes / 64 ? ", besides \(Quantity.bytes(unreadBytes)) of unread batches" : ""
    return ["\(cause), and running batches and pools hold \(Quantity.bytes(runningBytes))\(unread).", fix]
      + ([queueSentence] + advice.map { "\(Table.printable($0))." } + [batchSentence]).compactMap(\.self)
  }
}
