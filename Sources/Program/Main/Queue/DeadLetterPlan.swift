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
  /// The query parameters that select the dead letters.
  private let filter: [String]
  private let consent: RetryConsent
  /// Whether to ask before discarding.
  private let needsConfirmation: Bool

  init(_ action: Action, of name: String, _ flags: ScannedFlags) throws(UsageError) {
    self.action = action
    self.name = name
    filter = try RetryFilter(flags, statuses: ["error", "unknown"]).parameters
    consent = RetryConsent(flags, for: "dead letter", errorsCommand: "queue \(name) errors")
    needsConfirmation = !flags.has(.yes) && Terminal.isInteractive
  }

  /// A retry or a discard is sent only once. Repeating it would also affect tasks that have failed again meanwhile.
  func run(_ client: ClusterClient) async throws(Failure) {
    switch action {
    case .errors: try await listErrors(client)
    case .retry:
      let response = try await consent.retry(previewed: preview(client)) { safety throws(Failure) in
        try await client.fetchJSONOnce(request("POST", "retry", filter + [safety], client))
      }
      try await report(response, counting: "retried", client)
    case .discard:
      try await confirmDiscard(client)
      try await report(client.fetchJSONOnce(request("DELETE", "errors", filter, client)), counting: "discarded", client)
    }
  }

  /// Builds a request without a timeout, because the coordinator reads every dead letter, which can take a long time.
  private func request(_ method: String, _ route: String, _ parameters: [String], _ client: ClusterClient)
    -> HTTPClientRequest
  {
    let query = parameters.isEmpty ? "" : "?" + parameters.joined(separator: "&")
    var request = client.request("/queues/\(name)/\(route)\(query)", method: method)
    request.timeout = nil
    return request
  }

  private func listErrors(_ client: ClusterClient) async throws(Failure) {
    let response = try await client.fetchJSON(request("GET", "errors", [], client))
    client.print(response, as: QueueText.errors(response, width: Terminal.outputColumns))
    if let count = response["dropped"]?.int {
      Terminal.say("\(Self.counted(count)) dropped since the coordinator started; its log has the cause")
    }
    guard let count = response["unavailable"]?.int else { return }
    throw Failure(
      "\(Self.counted(count)) cannot be read now. If the storage is full, run the queue's consumers first; otherwise "
        + "the coordinator's log has the cause")
  }

  private func preview(_ client: ClusterClient) async throws(Failure) -> JSONValue {
    try await client.fetchJSON(request("GET", "retryable", filter, client))
  }

  private func confirmDiscard(_ client: ClusterClient) async throws(Failure) {
    guard needsConfirmation else { return }
    let count = try await preview(client)["tasks"]?.int ?? 0
    if count > 0, !Terminal.isConfirmed("delete \(Self.counted(count))?") { throw Failure("nothing was deleted") }
  }

  private func report(_ response: JSONValue, counting field: String, _ client: ClusterClient) async throws(Failure) {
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
