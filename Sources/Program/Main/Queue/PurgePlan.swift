import Flags
import HTTP
import JSON
import Net

/// `ignareo queue NAME purge`.
struct PurgePlan: Sendable {
  private let name: String
  private let asks: Bool
  private let wantsJSON: Bool

  init(of name: String, _ flags: ScannedFlags) {
    self.name = name
    asks = !flags.has("yes") && Terminal.isInteractive
    wantsJSON = flags.has("json")
  }

  func run(_ client: ClusterClient) async throws(Failure) {
    if asks, let count = try await client.ask("/queues/\(name)")["queued"]?.int, count > 0,
      !RetryPlan.isConfirmed("cancel up to \(Quantity.counted(count, "task"))?")
    {
      throw Failure("nothing was cancelled")
    }
    let response = try await purge(client)
    let count = Quantity.counted(response["cancelled"]?.int ?? 0, "task")
    Terminal.write(wantsJSON ? response.line : "cancelled \(count)\n")
    if response["in_doubt"] != nil {
      Terminal.say("the queue is in doubt, so some of them may have run without a record; check the target")
    }
    guard let pending = response["pending"]?.int else { return }
    throw Failure(
      "\(Quantity.counted(pending, "task")) may still run, because a node has not said whether they have started; "
        + "`ignareo nodes` shows its state")
  }

  /// A second request would also cancel the tasks that were added meanwhile.
  private func purge(_ client: ClusterClient) async throws(Failure) -> JSONValue {
    var request = client.request("/queues/\(name)/tasks", method: "DELETE")
    request.timeout = nil
    do throws(Failure) { return try await client.askOnce(request) } catch  where error.code == "method_not_allowed" {
      throw Failure("\(client.base) runs an older release; upgrade it to purge a queue")
    }
  }
}
