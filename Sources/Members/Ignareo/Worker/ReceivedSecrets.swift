internal import JSON
internal import Messages

/// The secrets that one worker process has received. The process may print any of them until it exits, also while it
/// runs another user's task, so all its output is masked with all of them.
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
    masks.append(SecretMask(new + lines))
  }

  /// Returns a line of output as it may be shown: masked, and then cut to the length of a log line.
  func excerpt(of line: some Collection<UInt8>) -> String { masks.excerpt(of: line, limit: Limits.workerLogLineBytes) }

  func masking(_ failure: TaskFailure) -> TaskFailure {
    guard !masks.isEmpty else { return failure }
    var failure = failure
    failure.message = masks.excerpt(of: failure.message.utf8, limit: Limits.maxErrorMessageBytes)
    failure.diagnostics = masking(diagnostics: failure.diagnostics)
    return failure
  }

  /// - Parameter diagnostics: JSON in the format of `TaskFailure.diagnostics`.
  func masking(diagnostics: [UInt8]?) -> [UInt8]? {
    guard let diagnostics, !masks.isEmpty else { return diagnostics }
    let masked = JSONValue(trusted: diagnostics[...]).mapChildren { _, member in
      // The worker may have cut an entry of the traceback inside a secret, which only `excerpt` recognizes.
      member.string.map { .string(masks.excerpt(of: $0.utf8, limit: $0.utf8.count)) }
        ?? masks.reduce(member) { $1.value($0) }
    }
    return Array(masked.bytes)
  }
}
