import Clockwork
import HTTP
import Loop
import Messages
import Net

/// Uploads code to a node before a shard needs it, unless the node has it already.
///
/// A failed upload does not hold the shard back: the node then returns its tasks unstarted, and they go elsewhere.
/// Guarded by: the loop's thread.
final class CodeDistributor {
  private enum Copy {
    case checking(waiters: [() -> Void])
    /// The node has it, or its upload has failed.
    case settled(at: Instant)
  }

  /// A node may restart, evict code or recover, so it is asked again after this.
  private static let recheckInterval = Duration.seconds(5)

  private let client: HTTPClient
  private let loop: EventLoop
  private let log: Log
  /// By node and hash.
  private var copies: [String: [String: Copy]] = [:]

  init(client: HTTPClient, on loop: EventLoop, log: Log) { (self.client, self.loop, self.log) = (client, loop, log) }

  /// Calls `done` exactly once; at once if nothing is missing.
  func provide(_ code: ArraySlice<ShippedCode>, to node: ShardRequest, done: @escaping () -> Void) {
    guard let index = code.firstIndex(where: { !isSettled(copies[node.node]?[$0.hash]) }) else { return done() }
    let (next, resume) = (
      code[index], { [weak self] in self?.provide(code[(index + 1)...], to: node, done: done) ?? () }
    )
    if case .checking(let waiters)? = copies[node.node]?[next.hash] {
      copies[node.node]?[next.hash] = .checking(waiters: waiters + [resume])
      return
    }
    copies[node.node, default: [:]][next.hash] = .checking(waiters: [resume])
    send(node.findCode(next.hash)) { [weak self] failure in
      guard failure != nil else { return self?.settle(next, on: node.node, failure: nil) ?? () }
      self?.send(node.upload(next)) { self?.settle(next, on: node.node, failure: $0) }
    }
  }

  private func isSettled(_ copy: Copy?) -> Bool {
    if case .settled(let time)? = copy { loop.now - time < Self.recheckInterval } else { false }
  }

  /// - Parameter done: gets the cause if the request has failed.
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
    guard case .checking(let waiters)? = copies[node]?.removeValue(forKey: code.hash) else { return }
    if let failure { log.warning("code_not_sent", ["node": node, "hash": code.hash, "cause": failure]) }
    copies[node]?[code.hash] = .settled(at: loop.now)
    copies = copies.compactMapValues { known in
      let current = known.filter { if case .checking = $0.value { true } else { isSettled($0.value) } }
      return current.isEmpty ? nil : current
    }
    for resume in waiters { resume() }
  }
}
