import Flags
import HTTP
import JSON
import Net

/// Implements `ignareo queue NAME errors`, `retry` and `discard`, which operate on a queue's dead letters: the tasks
/// that ended as `error` or `unknown` and that the queue keeps for a later retry.
///
/// A queue is stored as a chain of batches, called segments.
struct DeadLetterPlan: Sendable {
  enum Action: String, Sendable { case errors, retry, discard }

  /// They are not lists, which drop an empty value. An unset shell variable would then select every dead letter.
  static let flags: [AnyFlag] = [
    Flag("status", .repeated("S"), "error (default) or unknown", env: .read),
    Flag("code", .repeated("C"), "only tasks whose error has this code, such as timeout", env: .read),
    Flag("host", .repeated("H"), "only tasks that failed at this host, as `errors` names it", env: .read),
  ]

  private let action: Action
  private let name: String
  private let query: String
  /// Whether to prompt for confirmation.
  private let needsConfirmation: Bool

  init(_ action: Action, of name: String, _ flags: ScannedFlags) throws(UsageError) {
    self.action = action
    self.name = name
    let parameters = try RetryFilter(flags, statuses: ["error", "unknown"]).parameters
    query = parameters.isEmpty ? "" : "?" + parameters.joined(separator: "&")
    needsConfirmation = !flags.has(.yes) && Terminal.isInteractive
  }

  func run(_ client: ClusterClient) async throws(Failure) {
    switch action {
    case .errors: try await listErrors(client)
    case .retry:
      try await confirmRetry(client)
      try await remove(request("POST", "retry\(query)", client), counting: "retried", client)
    case .discard:
      try await confirmDiscard(client)
      try await remove(request("DELETE", "errors\(query)", client), counting: "discarded", client)
    }
  }

  /// Builds a request without a timeout, because the coordinator reads every dead letter, which can take a long time.
  private func request(_ method: String, _ route: String, _ client: ClusterClient) -> HTTPClientRequest {
    var request = client.request("/queues/\(name)/\(route)", method: method)
    request.timeout = nil
    return request
  }

  private func listErrors(_ client: ClusterClient) async throws(Failure) {
    let response = try await client.fetchJSON(request("GET", "errors", client))
    client.print(response, as: QueueText.errors(response, width: Terminal.outputColumns))
    if let count = response["dropped"]?.int {
      Terminal.say("\(Self.counted(count)) dropped since the coordinator started; its log has the cause")
    }
    guard let count = response["unavailable"]?.int else { return }
    throw Failure(
      "\(Self.counted(count)) cannot be read now. If the storage is full, run the queue's consumers first; otherwise "
        + "the coordinator's log has the cause")
  }

  private func confirmRetry(_ client: ClusterClient) async throws(Failure) {
    let preview = try await client.fetchJSON(request("GET", "retryable\(query)", client))
    // `in_doubt` counts the dead letters whose retry may be missing from the journal, such as after a restore.
    let duplicateWarning = preview["in_doubt"]?.int.flatMap { count in
      count == 0
        ? nil
        : "\(Self.counted(count)) may have been retried already: the coordinator's data is a copy, or has lost "
          + "records. Check the target before you retry them"
    }
    let warnings = [RetryPlan.warning(preview, errorsCommand: "queue \(name) errors"), duplicateWarning].compactMap(
      \.self)
    warnings.forEach(Terminal.say)
    if needsConfirmation, !warnings.isEmpty, !RetryPlan.isConfirmed("retry anyway?") {
      throw Failure("nothing was sent")
    }
  }

  private func confirmDiscard(_ client: ClusterClient) async throws(Failure) {
    guard needsConfirmation else { return }
    let count = try await client.fetchJSON(request("GET", "retryable\(query)", client))["tasks"]?.int ?? 0
    if count > 0, !RetryPlan.isConfirmed("delete \(Self.counted(count))?") { throw Failure("nothing was deleted") }
  }

  /// Sends the retry or discard request only once. Repeating it would also affect tasks that have failed again in the
  /// meantime.
  private func remove(_ request: HTTPClientRequest, counting field: String, _ client: ClusterClient)
    async throws(Failure)
  {
    let response = try await client.fetchJSONOnce(request)
    let count = response[field]?.int ?? 0
    client.print(response, as: "\(field) \(Self.counted(count))\n")
    if let remaining = response["left"]?.int {
      let reason = Table.printable(response["reason"]?.string ?? "")
      throw Failure("\(Self.counted(remaining)) left. \(reason) Repeat the command for the rest.")
    }
    // If the filter matched nothing but the queue has other dead letters, point the user to them.
    guard count == 0, let others = try? await client.fetchJSON("/queues/\(name)")["dead_letters"]?.int, others > 0
    else {
      return
    }
    Terminal.say(
      "the queue has \(Self.counted(others)) of other kinds, which `ignareo queue \(name) errors` shows; "
        + "those that ended unknown need --status unknown")
  }

  private static func counted(_ count: Int) -> String { Quantity.counted(count, "dead letter") }
}
