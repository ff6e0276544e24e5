internal import JSON

/// The optional line with which a worker process reports that it is ready and which features it supports:
/// `{"hello":{"cancel":true}}`.
struct WorkerHello: Sendable {
  private static let maxSourceBytes = 64

  /// Whether the process supports `{"cancel":ID}` messages. If not, the node must terminate the process to stop one of
  /// its tasks.
  let supportsCancel: Bool
  /// A fingerprint of the process's code, which is included in its task results.
  let source: String?

  init?(_ json: JSONValue) {
    guard json.kind == .object else { return nil }
    supportsCancel = json["cancel"]?.bool ?? false
    source = json["source"]?.string.flatMap { $0.utf8.count <= Self.maxSourceBytes ? $0 : nil }
  }
}
