internal import JSON

/// The optional line by which a process says that it is ready, and what it supports: `{"hello":{"cancel":true}}`.
struct WorkerHello: Sendable {
  private static let sourceBytes = 64

  /// Whether it takes `{"cancel":ID}`. Otherwise, stopping one of its tasks ends the process.
  let takesCancel: Bool
  /// A fingerprint of its code, which its results carry.
  let source: String?

  init?(_ json: JSONValue) {
    guard json.kind == .object else { return nil }
    takesCancel = json["cancel"]?.bool ?? false
    source = json["source"]?.string.flatMap { $0.utf8.count <= Self.sourceBytes ? $0 : nil }
  }
}
