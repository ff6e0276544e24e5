import Clockwork
import HTTP
import Loop
import Messages
import Net

/// Uploads the client-supplied code that a shard's tasks run to the shard's node, unless the node has it already. Code
/// is identified by its hash.
///
/// A failed upload does not block the shard. The node then returns the tasks unstarted, and they go to another node.
/// Guarded by: the loop's thread.
final class CodeDistributor {
  /// The state of one piece of code on one node.
  private enum UploadState {
    case checking(waiters: [() -> Void])
    /// The node has the code, or the upload has failed.
    case settled(at: Instant)
  }

  /// A node may restart, evict code or recover from a failure, so it is checked again after this interval.
  private static let recheckInterval = Duration.seconds(5)

  private let client: HTTPClient
  private let loop: EventLoop
  private let log: Log
  /// The upload states, by node name and code hash.
  private var uploads: [String: [String: UploadState]] = [:]

  init(client: HTTPClient, on loop: EventLoop, log: Log) {
    self.client = client
    self.loop = loop
    self.log = log
  }

  /// Uploads any code that the node lacks. Calls `done` exactly once, and synchronously if no request is needed.
  func provide(_ code: ArraySlice<ShippedCode>, to node: ShardRequest, done: @escaping () -> Void) {
    guard let index = code.firstIndex(where: { !isSettled(uploads[node.node]?[$0.hash]) }) else { return done() }
    let next = code[index]
    let resume = { [weak self] in self?.provide(code[(index + 1)...], to: node, done: done) ?? () }
    if case .checking(let waiters)? = uploads[node.node]?[next.hash] {
      uploads[node.node]?[next.hash] = .checking(waiters: waiters + [resume])
      return
    }
    uploads[node.node, default: [:]][next.hash] = .checking(waiters: [resume])
    send(node.findCode(next.hash)) { [weak self] failure in
      // The lookup fails if the node does not have the code.
      guard failure != nil else { return self?.settle(next, on: node.node, failure: nil) ?? () }
      self?.send(node.upload(next)) { self?.settle(next, on: node.node, failure: $0) }
    }
  }

  private func isSettled(_ state: UploadState?) -> Bool {
    if case .settled(let time)? = state { loop.now - time < Self.recheckInterval } else { false }
  }

  /// - Parameter done: receives the cause of a failure, or nil on success.
  private func send(_ request: HTTPClientRequest, done: @escaping (String?) -> Void) {
    var status = 0
    client.start(
      request, onHead: { status = $0.status }, onBody: { _ in },
      onEnd: { result in
        if case .failure(let error) = result { return done(error.message) }
        done(status == 204 ? nil : "it responded with \(status); see its log")
      })
  }

  private func settle(_ code: ShippedCode, on node: String, failure: String?) {
    guard case .checking(let waiters)? = uploads[node]?.removeValue(forKey: code.hash) else { return }
    if let failure { log.warning("code_not_sent", ["node": node, "hash": code.hash, "cause": failure]) }
    uploads[node]?[code.hash] = .settled(at: loop.now)
    // Remove the expired entries of all nodes.
    uploads = uploads.compactMapValues { states in
      let current = states.filter { if case .checking = $0.value { true } else { isSettled($0.value) } }
      return current.isEmpty ? nil : current
    }
    for resume in waiters { resume() }
  }
}
