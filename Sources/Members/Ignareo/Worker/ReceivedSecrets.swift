internal import JSON
internal import Messages

/// The secrets that one worker process has received. The process may print any of them until it exits, also while it
/// runs another user's task, so all its output is masked with all of them.
///
/// In a task's result, only whole secrets are masked here. If a prefix were masked too, a user could make the worker
/// echo guesses, and so learn another user's secret byte by byte.
struct ReceivedSecrets {
  /// A shorter line of a secret, such as `},` in a JSON key file, would match ordinary text.
  private static let minLineBytes = 8

  private var values: Set<String> = []
  private var byteCount = 0
  private var masks: [SecretMask] = []

  /// Whether the process must be replaced. Forgetting a secret instead would let it into the log.
  var isFull: Bool { values.count >= Limits.maxWorkerSecrets || byteCount >= Limits.maxWorkerSecretBytes }

  mutating func add(_ mask: SecretMask) {
    let new = mask.secrets.filter { values.insert($0).inserted }
    guard !new.isEmpty else { return }
    byteCount += new.reduce(0) { $0 + $1.utf8.count }
    // Output is logged line by line, where a secret such as a PEM key never appears whole.
    let lines = new.flatMap { secret in
      secret.split(whereSeparator: \.isNewline).map { String($0.drop(while: \.isWhitespace)) }
        .filter { $0 != secret && $0.utf8.count >= Self.minLineBytes }
    }
    masks.append(SecretMask(new + lines + (new + lines).flatMap(Self.hexEscapedForms)))
  }

  /// The forms in which Python prints a secret that is not ASCII: as `bytes`, and through `ascii()`.
  private static func hexEscapedForms(of secret: String) -> [String] {
    guard secret.utf8.contains(where: { $0 >= 0x80 }) else { return [] }
    return [secret.utf8.map(Unicode.Scalar.init), Array(secret.unicodeScalars)].map { scalars in
      scalars.map { 0x80...0xff ~= $0.value ? "\\x" + String($0.value, radix: 16) : String($0) }.joined()
    }
  }

  /// Returns a line of output for the node's log: masked, and then cut. The worker may have cut it already.
  func logLine(_ line: some Collection<UInt8>) -> String {
    masks.excerpt(of: line, limit: Limits.workerLogLineBytes, mayBeTruncated: true)
  }

  /// Returns a line of output for a task's result: masked, and then cut.
  func resultLine(_ line: String) -> String { masks.excerpt(of: line.utf8, limit: Limits.workerLogLineBytes) }

  func masking(_ failure: TaskFailure) -> TaskFailure {
    guard !masks.isEmpty else { return failure }
    var failure = failure
    failure.message = masks.excerpt(of: failure.message.utf8, limit: Limits.maxErrorMessageBytes)
    failure.diagnostics = masking(diagnostics: failure.diagnostics)
    return failure
  }

  /// - Parameter diagnostics: JSON in the format of `TaskFailure.diagnostics`.
  func masking(diagnostics: [UInt8]?) -> [UInt8]? {
    diagnostics.map { Array(masks.reduce(JSONValue(trusted: $0[...])) { $1.value($0) }.bytes) }
  }
}
