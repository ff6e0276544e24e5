import Clockwork
import Gate
import Gossip
import HTTP
import Loop
import Messages
import Net

/// Enforces rate and concurrency limits across the cluster by granting leases to nodes. A lease is the exclusive right
/// to start requests for one key (a host or a custom string). `BrokerMachine` decides, and this class sends its polls.
///
/// Guarded by: the loop's thread.
final class LeaseBroker: @unchecked Sendable {
  /// Returns true while another coordinator may have been elected through the database to replace this one.
  var mayBeReplaced: () -> Bool = { false }

  private let loop: EventLoop
  private let client: HTTPClient
  private let requestBuilder: MemberRequestBuilder
  private let log: Log
  /// Returns this coordinator's identity for requests to nodes, or nil once the coordinator is gone.
  private let sender: () -> ShardSender?
  /// Returns the names of the nodes that may hold leases of an earlier coordinator, or nil while no node is known.
  private let expectedNodes: () -> [String]?
  /// Called when a node rejects this coordinator, because it has accepted another coordinator process.
  private let onRejected: (_ node: String, ClaimHolder) -> Void
  private var machine = BrokerMachine(seed: .random(in: 0 ... .max))
  /// The polls in flight, by poll number.
  private var transfers: [Int: HTTPTransfer] = [:]
  private var timer: LoopTimer?
  private var isClosed = false

  init(
    on loop: EventLoop, client: HTTPClient, requestBuilder: MemberRequestBuilder, log: Log,
    sender: @escaping () -> ShardSender?,
    expectedNodes: @escaping () -> [String]?, onRejected: @escaping (String, ClaimHolder) -> Void
  ) {
    self.loop = loop
    self.client = client
    self.requestBuilder = requestBuilder
    self.log = log
    self.sender = sender
    self.expectedNodes = expectedNodes
    self.onRejected = onRejected
  }

  func isLeased(key name: String) -> Bool { machine.table.contains(TaskKey(name.utf8)) }

  /// A sample of the leases that unresponsive nodes hold while other nodes need them.
  var silentLeases: [SilentLease] {
    machine.table.keysOfQuietNodes(at: loop.now, upTo: CoordinatorLimits.maxLeasesExamined).compactMap(silentLease)
  }

  /// Describes the key's lease if an unresponsive node holds it, so that clients can be shown why tasks wait.
  func silentLease(of key: TaskKey) -> SilentLease? {
    guard let holder = machine.table.silentHolder(of: key, at: loop.now), let node = machine.name(of: holder.node)
    else { return nil }
    return SilentLease(
      key: key, node: node, silence: loop.now - holder.lastContactAt, timeRemaining: holder.expiry - loop.now)
  }

  func close() {
    isClosed = true
    timer?.cancel()
    for transfer in exchange(&transfers, with: [:]).values { transfer.cancel() }
  }

  func feed(_ input: BrokerMachine.Input) {
    guard !isClosed else { return }
    if !machine.table.isGranting { machine.expectedNodes = expectedNodes() }
    machine.evadesProbes = mayBeReplaced()
    var effects: [BrokerMachine.Effect] = []
    // After a stall, the loop's cached time would date a node's last contact too early, and so free its leases early.
    machine.handle(input, at: MonotonicClock.now, into: &effects)
    for effect in effects {
      switch effect {
      case .send(let poll): send(poll)
      case .cancel(let number): transfers.removeValue(forKey: number)?.cancel()
      case .wake(let due):
        timer?.cancel()
        timer = loop.schedule(at: due) { [weak self] in self?.feed(.wake) }
      // Deferred, because the callback may feed this machine.
      case .replaced(let node, let holder): loop.execute { [self] in onRejected(node, holder) }
      case .failing(let node, let cause):
        log.warning(
          "leases_not_renewed", ["node": node, "cause": cause, "effect": "its tasks with a limit stop within a minute"])
      case .synced, .expired, .granting: break
      }
    }
  }

  private func send(_ poll: LeasePoll) {
    guard let sender = sender() else { return }
    var request = requestBuilder.request(
      "/leases?\(Query(items: sender.queryItems).encoded)", of: poll.node, at: poll.authority, method: "POST")
    request.headers.add("Content-Type", "application/json")
    request.body = .bytes(poll.message.bytes)
    request.isIdempotent = true
    request.timeout = GateLimits.pollDeadline
    request.maxBodyBytes = LeaseMessage.maxBytes
    var status = 0
    var headers = HTTPHeaders()
    var body = [UInt8]()
    transfers[poll.number] = client.start(
      request,
      onHead: {
        status = $0.status
        headers = $0.headers
      }, onBody: { body += $0 },
      onEnd: { [weak self] result in
        guard let self, transfers.removeValue(forKey: poll.number) != nil else { return }
        let outcome: LeasePoll.Outcome =
          if case .failure(let error) = result {
            .failure(error.message, isRefused: error.isRefused)
          } else if status == 200, let response = LeaseMessage(body) {
            .response(response)
          } else if let holder = ClaimHolder(status: status, headers: headers) {
            .replaced(by: holder)
          } else {
            .failure("its response with status \(status) is not a lease message", isRefused: false)
          }
        feed(.pollEnded(poll, outcome))
      })
  }
}
