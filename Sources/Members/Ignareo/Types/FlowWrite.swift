internal import Fetch
internal import Messages
internal import Net

/// Observes a write, which is a non-repeatable request of a flow. The write begins when it leaves the HTTP client's
/// queues, so a flow whose write still waits for a rate limit can be handed back.
///
/// Guarded by: the attempt's loop. The node decides to hand a flow back on that loop too, so only one of the two
/// happens.
final class FlowWrite: TransferObserver {
  /// Names a write in an error message. Few are ever shown, so the text is built on demand.
  final class Name: Sendable {
    private let step: String
    private let method: String
    private let url: String
    private let masks: [SecretMask]

    fileprivate init(_ request: borrowing FetchRequest, step: String, masks: [SecretMask]) {
      self.step = step
      self.masks = masks
      method = request.method
      url = request.url
    }

    var text: String {
      let url = URLTarget.forDisplay(masks.reduce(url) { $1.text($0, mayBeTruncated: false) })
      return "/args\(step) (\(method) \(url.prefix(Limits.maxWriteURLCharacters)))"
    }
  }

  private let attempt: TaskRun.Shared
  private let name: Name
  private var hasBegun = false

  /// - Parameter step: the JSON pointer of the request within the flow's arguments.
  init(_ request: borrowing FetchRequest, step: String, _ attempt: TaskRun.Shared) {
    self.attempt = attempt
    name = Name(request, step: step, masks: attempt.masks)
  }

  var masks: [SecretMask] { attempt.masks }

  func transferWaitDidChange(from old: RequestWait?, to new: RequestWait?) {
    attempt.transferWaitDidChange(from: old, to: new)
  }

  func transferMayStart() -> Bool {
    // A redirect continues the write.
    guard !hasBegun else { return true }
    guard !attempt.remarks.isHandedBack, !attempt.isStalled, attempt.transferMayStart() else { return false }
    hasBegun = true
    attempt.remarks.lastWrite = name
    attempt.beforeFirstWrite.take()?()
    return true
  }
}
