import Batch
import Clockwork
import Flags
import HTTP
import JSON
package import Loop
import Messages
package import Net

/// A coordinator that runs inside another command's process. It has exactly one node, so it does not use gossip to
/// discover members. Secrets are kept only in memory.
///
/// Guarded by: the loop's thread.
package final class EmbeddedCoordinator: @unchecked Sendable {
  package enum Access: Sendable {
    /// Reachable only from this process, which connects to this port.
    case inProcess(port: UInt16)
    /// Listens on a free loopback port, and accepts only clients that present one of these tokens.
    case loopback(TokenList)
  }

  private static let name = "embedded"

  package let address: SocketAddress
  private let service: CoordinatorService
  /// The open journal directory. Nil for an in-memory journal.
  private let opening: JournalOpening?
  private var node: (name: String, load: MemberLoad)?

  /// Call this on `loop`. Blocks while it reads the journal.
  ///
  /// - Parameter directory: the journal's directory; nil for an in-memory journal.
  package init(directory: String?, access: Access, memory: Int, on loop: EventLoop, log: Log) throws {
    do throws(JournalOpening.Refusal) { opening = try directory.map(JournalOpening.init(_:)) } catch {
      throw StartError(error.embeddedText ?? error.text)
    }
    let engine: any JournalEngine =
      if let opening { try DurableEngine(directory: opening.directory, on: loop, log: log) } else {
        try MemoryEngine(on: loop)
      }
    // No retention limit is needed, because the command deletes the whole journal when its job has ended.
    var retention = Retention.forever
    if opening == nil { retention.limit(toMemory: memory) }
    // A loopback client reads results as they arrive and may run for months, so finished batches are kept only briefly.
    if case .loopback = access { retention.age = .seconds(600) }
    service = CoordinatorService(
      loop: loop, journal: Journal(engine), log: log, keep: retention, memory: memory, isEmbedded: true)
    switch access {
    case .inProcess(let port): address = try service.listen(.inProcess(port: port))
    case .loopback(let tokens):
      address = try service.listen(SocketAddress(ipBytes: [127, 0, 0, 1], port: 0)!, tokens: tokens)
    }
    service.nodes.expectedNodes = { [weak self] in self?.node.map { [$0.name] } }
    if let opening { service.restore(opening.readBatches()) }
    let respondNotFound = { (exchange: HTTPExchange) in exchange.respond(.notFound(exchange.request.path)) }
    service.serve(
      CoordinatorAPI.Environment(
        status: { Array("{}".utf8) }, metrics: { _ in }, nodes: respondNotFound,
        node: { exchange, _ in respondNotFound(exchange) },
        keys: respondNotFound, taskTypes: { [weak self] in $0.respond(json: self?.taskTypes ?? []) }),
      // There is no other coordinator to lock out, so the term (the record of journal ownership) is never stored.
      term: .transient(identity: Self.name, now: WallClock.now, token: .random(in: 0 ... .max)), raiseEpoch: { $1(nil) }
    )
  }

  package var loop: EventLoop { service.loop }

  /// Reports the node's current state. Call this about once a second. No task is dispatched before the first call.
  ///
  /// - Parameter status: the node's response to `GET /status`.
  package func update(node name: String, port: UInt16, status: [UInt8], tags: [String: String]) {
    guard let load = MemberLoad(status: status) else { preconditionFailure("the embedded node has no status") }
    node = (name, load)
    let dispatcher = service.dispatcher
    let authority = Authority(host: "127.0.0.1", port: port)
    dispatcher.nodeSeen(dispatcher.report(of: name, load, .open, tags: ReportedTags(tags, load)), at: authority)
  }

  /// Whether the node has tasks whose results cannot be read yet.
  package var hasTasksInFlight: Bool {
    service.transport.hasShards || service.registry.all.contains { $0.unpublished.total > 0 }
  }

  /// Returns once all results that have arrived are in the journal.
  package func close() async {
    await service.close()
    opening?.close()
  }

  private var taskTypes: [UInt8] {
    let types = node?.load.taskTypes ?? []
    return TaskTypeList(nodes: Dictionary(types.map { ($0, [node?.name ?? ""]) }) { $1 }).bytes
  }
}
