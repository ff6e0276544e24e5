import Batch
import Clockwork
import Gossip
import Loop
import Net
import Role

/// A coordinator without its cluster: the API, the book of batches and the dispatcher.
///
/// Guarded by: the loop's thread; each entry asserts it, or is async and goes there.
final class CoordinatorService: @unchecked Sendable {
  let loop: EventLoop
  let dispatcher: Dispatcher
  /// For what is short: the nodes' loads and cancellations. Shards have a client of their own, so that ever so many of
  /// them hold none of these up.
  let client: HTTPClient
  private let shardClient: HTTPClient
  let log: Log
  let journal: Journal
  let callbacks: Callbacks
  let pools: PoolBook
  let queues: QueueRegistry
  private var retention: LoopTimer?
  private let api: CoordinatorAPI
  private let serverLimits: HTTPServerLimits
  private let isEmbedded: Bool
  private var server: HTTPServer?
  private var drainTimer: LoopTimer?
  /// Called when a node has refused this term, because another coordinator has taken over.
  var onDeposed: () -> Void = {}
  /// Others reach its API, and it asks nobody who he is.
  var isOpen = false

  init(
    loop: EventLoop, journal: Journal, log: Log, keep: Retention, callbacks rules: CallbackRules = CallbackRules(),
    memory: Int = .max, calls: MemberRequestBuilder = MemberRequestBuilder(), targets: TargetGuard? = nil,
    secrets: (any SecretVault)? = nil, folder: JournalFolder? = nil, isEmbedded: Bool = false
  ) {
    loop.assertCurrent()
    (self.loop, self.log, self.journal, self.isEmbedded) = (loop, log, journal, isEmbedded)
    var configuration = HTTPClientConfiguration()
    configuration.isInProcess = isEmbedded
    client = HTTPClient(loop: loop, configuration: configuration)
    configuration.maxConnectionsPerHost = CoordinatorLimits.exchangesPerNode
    shardClient = HTTPClient(loop: loop, configuration: configuration)
    dispatcher = Dispatcher(
      loop: loop, book: BatchBook(journal: journal, keep: keep, worked: WorkedTime(on: loop), log: log),
      client: shardClient, control: client, calls: calls, vault: secrets, log: log)
    callbacks = Callbacks(dispatcher: dispatcher, rules: rules, targets: targets, log: log)
    dispatcher.book.onRemoved = { [weak callbacks] in callbacks?.forget($0) }
    pools = PoolBook(dispatcher: dispatcher, journal: journal, log: log)
    let creator = BatchCreator(dispatcher: dispatcher, callbacks: callbacks)
    queues = QueueRegistry(dispatcher: dispatcher, creator: creator)
    api = CoordinatorAPI(
      dispatcher: dispatcher, journal: journal, creator: creator, pools: pools, queues: queues, memory: memory,
      folder: folder)
    serverLimits = HTTPServerLimits(memory: memory)
    journal.onLostResults = { [weak dispatcher, log] id, count in
      dispatcher?.book[id]?.noteLostResults(count)
      log.error(
        "results_damaged",
        ["batch": id.text, "results_lost": "\(count)", "effect": "each is shown as unknown, with the cause"])
    }
    journal.onLostTasks = { [weak dispatcher, log] id, count, first in
      dispatcher?.book[id]?.noteLost(count, first: first)
      log.error(
        "tasks_damaged",
        ["batch": id.text, "tasks_lost": "\(count)", "first": "\(first)", "effect": "they cannot be run again"])
    }
    journal.engine.onTrouble = { [dispatcher, api] in
      dispatcher.journalChanged()
      api.journalChanged()
    }
  }

  /// Opens the API's port. Until `serve` is called, only `/healthz` answers.
  ///
  /// - Parameters:
  ///   - names: hosts by which others call it.
  ///   - locks: who gets in; nil: everybody.
  /// - Throws: when the address cannot be bound.
  func listen(
    _ address: SocketAddress, names: [String] = [], lockedBy locks: MemberCredentials? = nil
  ) throws(LoopError) -> SocketAddress {
    let server = try HTTPServer(loop: loop, address: address, hostNames: names, limits: serverLimits, handler: api)
    self.server = server
    // An embedded coordinator has one node, and shares its loop with the job.
    if !isEmbedded { server.makeUrgent() }
    locks?.secure(server)
    dispatcher.authenticatesClients = locks?.requiresAuthentication ?? false
    return server.localAddress
  }

  /// Opens the API's port for the holders of these tokens only, without TLS.
  func listen(_ address: SocketAddress, tokens: TokenList) throws(LoopError) -> SocketAddress {
    let bound = try listen(address)
    server?.security = ServerSecurity(authenticator: RequestAuthenticator(tokens: tokens, log: log))
    dispatcher.authenticatesClients = true
    return bound
  }

  var connectionCount: Int { server?.connectionCount ?? 0 }
  /// What waits for readers.
  var queuedBytes: Int { server?.queuedBytes ?? 0 }
  var isDraining: Bool { api.isDraining }
  var feed: DashboardFeed { api.feed }
  var problems: ProblemWatch { api.problems }

  /// Opens the API and begins to dispatch. Call it after `restore`.
  func serve(_ surroundings: CoordinatorAPI.Surroundings, term: JournalTerm, raiseEpoch: @escaping RaiseEpoch) {
    dispatcher.fencing.onChanged = { [weak self] in self?.standingChanged() }
    dispatcher.fencing.inheritedData = DataDoubt(
      lastBatch: callbacks.newestBatch, lastPool: pools.all.filter { pools.hasUnusedItems($0) }.map(\.id).max(),
      lastSegment: queues.lastSegmentWithDeadLetters)
    dispatcher.begin(term, raiseEpoch: raiseEpoch)
    queues.start()
    api.serve(surroundings)
    watchRetention()
  }

  private func standingChanged() {
    callbacks.mayCall = dispatcher.fencing.sendsWebhooks
    guard dispatcher.isFenced else { return }
    for batch in Array(dispatcher.book.all) { batch.tellFollowers() }
    guard dispatcher.fencing.standing.isDeposed else { return }
    pools.drain()
    dispatcher.depose()
    onDeposed()
  }

  private func watchRetention(hasMore: Bool = false) {
    let pause = hasMore ? CoordinatorLimits.retentionStep : dispatcher.book.keep.interval
    retention = loop.schedule(after: pause) { [weak self] in
      guard let self else { return }
      let hasMoreSegments = !dispatcher.isFenced && queues.sweep()
      let hasMore = dispatcher.book.dropOld() || hasMoreSegments
      // An idle coordinator must also free a batch that is no longer spared.
      _ = dispatcher.book.makeRoom()
      pools.dropOld(at: dispatcher.book.worked.now)
      journal.engine.keep(workedTime: dispatcher.book.worked.now)
      watchRetention(hasMore: hasMore)
    }
  }

  // MARK: The end

  /// Takes no new batch and returns when the running ones have ended, their results were read by those who began to,
  /// and no call to a callback URL is under way; or when this task is cancelled.
  func drain() async {
    await withTaskCancellationHandler {
      await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
        loop.execute { [self] in
          api.drain()
          dispatcher.drain()
          waitForBatches { continuation.resume() }
        }
      }
    } onCancel: {
      loop.execute { [self] in givesUpWaiting = true }
    }
  }

  private var givesUpWaiting = false

  private func waitForBatches(_ done: @escaping () -> Void) {
    let isBusy = dispatcher.busyBatches > 0 || dispatcher.readers > 0 || callbacks.callsUnderWay > 0
    guard isBusy, !givesUpWaiting else { return done() }
    // The last node may have left since: who follows a batch does not hold up the end.
    if dispatcher.readers > 0, dispatcher.busyBatches == 0 { dispatcher.drain() }
    drainTimer = loop.schedule(after: .milliseconds(20)) { [weak self] in self?.waitForBatches(done) }
  }

  /// What has been written is sent, and what has come is in the journal.
  private func finishWriting(within wait: Duration) async {
    let deadline = loop.now + wait
    while server?.hasUnsentResponses == true || dispatcher.keeper.isWriting, loop.now < deadline {
      do { try await loop.sleep(for: .milliseconds(10)) } catch { return }
    }
  }

  /// Breaks every exchange off and closes everything. The nodes cancel what no other process takes up soon.
  ///
  /// - Parameter wait: for responses and results that are being written.
  func close(within wait: Duration = CoordinatorLimits.closeWait) async {
    await dispatcher.finishSending(within: wait)
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        if dispatcher.runningBatches > 0 {
          let effect = journal.engine.isDurable ? "they resume at the next start" : "they are lost"
          log.warning("batches_cut_off", ["batches": "\(dispatcher.runningBatches)", "effect": effect])
        }
        if let retention {
          retention.cancel()
          // Not by a start that failed: it may not have read how long others worked.
          journal.engine.keep(workedTime: dispatcher.book.worked.now)
        }
        pools.close()
        feed.close()
        dispatcher.close()
        callbacks.close()
        server?.stopAccepting()
        // Afterwards, so that its responses say that their connections close.
        queues.close()
        continuation.resume()
      }
    }
    await loop.yield()
    await finishWriting(within: wait)
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        server?.close()
        client.close()
        shardClient.close()
        journal.engine.close { [self] in
          breakCycles()
          continuation.resume()
        }
      }
    }
  }

  /// A coordinator that returns to standby lives on, and must not keep the memory and threads of its former service.
  private func breakCycles() {
    journal.engine.onTrouble = {}
    journal.writer.dropRequests()
    api.close()
    pools.detachBatches()
    for batch in dispatcher.book.all { batch.detach() }
  }
}
