import Flags
import HTTP
import JSON
import Net

/// Implements `ignareo queue NAME purge`, which cancels the tasks that are waiting in a queue.
struct PurgePlan: Sendable {
  private let name: String
  /// Whether to prompt for confirmation.
  private let needsConfirmation: Bool

  init(of name: String, _ flags: ScannedFlags) {
    self.name = name
    needsConfirmation = !flags.has(.yes) && Terminal.isInteractive
  }

  func run(_ client: ClusterClient) async throws(Failure) {
    if needsConfirmation, let count = try await client.fetchJSON("/queues/\(name)")["queued"]?.int, count > 0,
      !Terminal.isConfirmed("cancel up to \(Quantity.counted(count, "task"))?")
    {
      throw Failure("nothing was cancelled")
    }
    let response = try await purge(client)
    let count = Quantity.counted(response["cancelled"]?.int ?? 0, "task")
    client.print(response, as: "cancelled \(count)\n")
    // A queue is in doubt if the coordinator's data may be out of date, such as after a restore from a backup.
    if response["in_doubt"] != nil {
      Terminal.say("the queue is in doubt, so some of them may have run without a record; check the target")
    }
    guard let pending = response["pending"]?.int else { return }
    throw Failure(
      "\(Quantity.counted(pending, "task")) may still run, because a node has not said whether they have started; "
        + "`ignareo nodes` shows its state")
  }

  /// Sends the request only once, because repeating it would also cancel tasks that were added in the meantime.
  private func purge(_ client: ClusterClient) async throws(Failure) -> JSONValue {
    var request = client.request("/queues/\(name)/tasks", method: "DELETE")
    request.timeout = nil
    return try await client.fetchJSONOnce(request)
  }
}
