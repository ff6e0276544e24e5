import Batch
import Clockwork
import JSON
import Messages

/// A paused batch, or the paused segments of one queue, as an entry in the cluster's problem list. A queue is a chain
/// of batches, called segments.
///
/// A batch can be paused by a user or by the coordinator. It is also paused while it has a pending doubt. That means
/// that another coordinator may already have run its tasks, and an operator must decide how to proceed.
///
/// Guarded by: the loop's thread.
struct Pause {
  private let label: BatchLabel
  /// The number of waiting tasks.
  private var tasks = 0
  /// The batch that best explains the pause: preferably one with a pending doubt, and otherwise one that the
  /// coordinator paused.
  private var representative: BatchRecord

  /// Returns a problem for each paused batch or queue that has waiting tasks.
  static func problems(among loads: [(batch: BatchRecord, load: BatchLoad)], _ secrets: SecretStore)
    -> [ClusterProblem]
  {
    let paused = loads.filter { $0.batch.isPaused && !$0.batch.awaitsStopReason && !$0.load.isCancelled }
    var pauses: [UUIDv7: Pause] = Dictionary(minimumCapacity: paused.count)
    for (batch, load) in paused {
      pauses[batch.manifest.kind.membership?.queue ?? batch.id, default: Pause(batch)].add(
        batch, waiting: load.counts.waiting)
    }
    return pauses.values.lazy.filter { $0.tasks > 0 }.map { $0.problem(secrets) }
  }

  private init(_ batch: BatchRecord) {
    label = BatchLabel(batch)
    representative = batch
  }

  private mutating func add(_ batch: BatchRecord, waiting: Int) {
    tasks += waiting
    // Keep a representative that has a pending doubt. Replace any other if `batch` has one, or if the current
    // representative was only paused by a user.
    if representative.pendingDoubt == nil, batch.pendingDoubt != nil || Self.reason(of: representative) == nil {
      representative = batch
    }
  }

  /// Why this or an earlier coordinator paused the batch. Nil if a user paused it.
  private static func reason(of batch: BatchRecord) -> String? {
    batch.shownStopReason ?? batch.restoredStopReason.map(withoutResponse)
  }

  private func problem(_ secrets: SecretStore) -> ClusterProblem {
    let reason = Self.reason(of: representative)
    let subject = label.queue.map { ClusterProblem.Subject.queue($0, segment: representative.id) } ?? .batch(label)
    return ClusterProblem(
      .paused, reason == nil ? .warning : .error, of: subject, key: label.owner, tasks: tasks,
      message: message(reason, missingSecrets: secrets.missingNames(for: representative))
    ) {
      $0.member("text", ifPresent: reason)
      $0.member("in_doubt", ifPresent: representative.pendingDoubt?.cause.rawValue)
      if case let missing = secrets.missingNames(for: representative), !missing.isEmpty {
        $0.member("secrets", missing)
      }
    }
  }

  private func message(_ reason: String?, missingSecrets: [String]) -> String {
    let name = label.queue.map { "queue \($0)" } ?? "batch \(label.id.text)"
    let finding = "\(name) is paused with \(tasks.counted("waiting task"))"
    let explained = reason.map { "\(finding): \($0)" } ?? finding
    let secrets = missingSecrets.map { "--secret \($0)" }
    // For a doubt, the reason already includes the commands that resolve it.
    guard representative.pendingDoubt == nil else {
      return secrets.isEmpty ? explained : "\(explained). Add `\(secrets.joined(separator: " "))`"
    }
    let command = label.queue.map { "ignareo queue \($0) resume" } ?? "ignareo resume \(label.id.text)"
    let advice = "\(explained). `\(([command] + secrets).joined(separator: " "))` continues it"
    guard reason != nil, secrets.isEmpty, let name = representative.manifest.secretNames.first else { return advice }
    return "\(advice), with the old secrets unless you add new values, as in `--secret \(name)`"
  }

  /// Removes the quoted server response from a stored reason. In a journal that 0.7.0 or an earlier release has
  /// written, the response is unredacted, and may echo a credential.
  private static func withoutResponse(_ reason: String) -> String {
    // The reason has the form `…: 'RESPONSE'; expected …`.
    guard let start = reason.firstRange(of: ": '"), let end = reason.ranges(of: "'; expected").last else {
      return reason
    }
    return String(reason[..<start.lowerBound] + reason[end.lowerBound...].dropFirst())
  }
}
