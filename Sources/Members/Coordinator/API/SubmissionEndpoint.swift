import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// Handles the requests that create a batch: `POST /batches` and `POST /batches/{id}/retry`. A retry is a new batch
/// that reruns tasks of an earlier batch, and its links map the earlier tasks to the new ones.
///
/// A `BatchDraft` is a batch that is still being received. Secrets are named credentials that its tasks refer to.
///
/// A pool is a named collection of input items. A batch can take items from pools, and feed its results into one. A
/// claim keeps a pool from being deleted until the batch is committed.
///
/// `Fencing` reports whether this coordinator is in charge and has current data.
///
/// Guarded by: the loop's thread.
final class SubmissionEndpoint {
  private let registry: BatchRegistry
  private let keys: IdempotencyKeys
  private let retries: RetryRegistry
  private let chooser: RetryChooser
  private let batchQuota: BatchQuota
  private let queues: QueueRegistry
  private let journal: Journal
  private let creator: BatchCreator
  private let pools: PoolRegistry
  private let secrets: SecretStore
  private let fencing: Fencing
  private let renderer: BatchRenderer
  private let results: ResultEndpoints
  private let log: Log

  init(
    registry: BatchRegistry, keys: IdempotencyKeys, retries: RetryRegistry, chooser: RetryChooser,
    batchQuota: BatchQuota, queues: QueueRegistry, journal: Journal, creator: BatchCreator, pools: PoolRegistry,
    secrets: SecretStore, fencing: Fencing, renderer: BatchRenderer, results: ResultEndpoints, log: Log
  ) {
    self.registry = registry
    self.keys = keys
    self.retries = retries
    self.chooser = chooser
    self.batchQuota = batchQuota
    self.queues = queues
    self.journal = journal
    self.creator = creator
    self.pools = pools
    self.secrets = secrets
    self.fencing = fencing
    self.renderer = renderer
    self.results = results
    self.log = log
  }

  /// Handles `GET /batches?idempotency_key=`, with which a client finds its batch after losing the response to its
  /// submission.
  func lookUp(key: String, _ exchange: HTTPExchange) throws(Problem) {
    func respond(_ batch: BatchRecord?) {
      var writer = JSONWriter()
      writer.object { page in
        page.array("batches") { if let batch { $0.raw(renderer.bytes(of: batch)) } }
        page.member("idempotency_key", key)
      }
      exchange.respond(json: writer.bytes)
    }
    try RequestQuery(exchange).refuse(["state", "segments", "after"], with: "idempotency_key")
    // A coordinator with stale data may lack the batch.
    if let refusal = fencing.refusal { throw refusal }
    guard let id = try keys.batch(of: ScopedKey(key, owner: exchange.caller?.name)) else { return respond(nil) }
    registry.find(id) { if $0 == nil { exchange.respond(.unreadable) } else { respond($0) } }
  }

  /// Calls `body` with the ancestor, or with nil if there is none. The ancestor is the batch that `?inherit=` names,
  /// whose deduplication keys, shared context and uploaded code the new batch copies. It may have to be read from disk.
  private func withAncestor(
    _ head: SubmissionHead, _ exchange: HTTPExchange, _ body: @escaping (BatchRecord?) throws(Problem) -> Void
  ) throws(Problem) {
    guard let text = head.options.inherit else { return try body(nil) }
    guard let id = UUIDv7(text) else { throw .badParameter("inherit", text, "a batch ID") }
    registry.find(id) { batch in
      do throws(Problem) {
        guard let batch else { throw .noBatch("/batches/\(text)") }
        try Self.checkOwner(of: batch, exchange)
        try body(batch)
      } catch { exchange.respond(error) }
    }
  }

  /// Ensures that the caller submitted `batch`. This also applies to operators, because inheriting the batch's shared
  /// context or changing its tasks' proxy would reveal its credentials.
  private static func checkOwner(of batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    guard let caller = exchange.caller, batch.manifest.owner != caller.name else { return }
    throw Problem(
      status: 403, code: "forbidden", title: "The batch belongs to another token",
      detail: "Only a token with the name of the one that submitted a batch may inherit from it or amend its tasks.")
  }

  func submit(_ exchange: HTTPExchange) throws(Problem) {
    let head = try SubmissionHead(of: .batch, exchange)
    try withAncestor(head, exchange) { [self] ancestor throws(Problem) in
      try beginDraft(exchange, head) { [self] draft in
        draft.ancestor = ancestor
        func read(by lineDraft: some LineDraft) {
          let submission = BatchSubmission(
            exchange, head, draft, readBy: lineDraft, self, journal, batchQuota: batchQuota)
          SubmissionReader(exchange, head, for: submission).start()
        }
        if head.options.hasRetryLinks { read(by: LinkedTaskDraft(draft)) } else { read(by: draft.tasks) }
      }
    }
  }

  /// Records which tasks of earlier batches the draft retries. Returns an error instead if another batch already
  /// retries one of them. The check and the recording happen in one synchronous step, so that two clients cannot retry
  /// the same task at once.
  ///
  /// - Parameters:
  ///   - owner: the name of the access token whose other retries count as conflicts.
  ///   - isExclusive: false skips the check, for a request that also selects tasks that were already retried.
  func claimRetriedTasks(of draft: BatchDraft, _ exchange: HTTPExchange, owner: String?, isExclusive: Bool = true)
    -> Problem?
  {
    if isExclusive, let otherRetry = retries.overlappingRetry(of: draft.id, draft.retryLinks, for: owner) {
      return Problem(
        status: 409, code: "already_retried", title: "Another batch has retried some of these tasks",
        detail: "The batch \(otherRetry.text) has taken them over, so nothing was sent. Try again for the others.")
    }
    retries.register(
      draft.id, RetryRecord(selection: draft.retry, links: draft.retryLinks, owner: exchange.caller?.name))
    return nil
  }

  /// Creates a new batch from the failed tasks of `batch` or, with `?listed=true`, from the tasks that the body lists.
  func retry(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let head = try SubmissionHead(of: .retry, exchange)
    let isListed = try RequestQuery(exchange).flag("listed")
    if isListed {
      try RequestQuery(exchange).refuse(RetryChoice.filters + ["index", "resendable", "safe"], with: "listed")
      try Self.checkOwner(of: batch, exchange)
    }
    exchange.collectBody(upTo: isListed ? RetryList.maxBodyBytes : CoordinatorLimits.maxChangeBytes) { [self] result in
      do throws(Problem) {
        var head = head
        let body = try Self.retryBody(result.mapError { Problem($0) }.get(), isListed: isListed)
        let list = isListed ? try RetryList(body, of: batch) : nil
        // The list counts toward the idempotency check, but the secrets do not.
        if isListed { head.signature += body?.setting("secrets", to: nil).text ?? "" }
        if let given = body?["secrets"], !given.isNull {
          head.options.secrets = try BatchOptions.checked(secrets: given, over: head.options.secrets)
        }
        if let name = batch.manifest.secretNames.first(where: { !head.options.secrets.names.contains($0) }) {
          throw .missingSecret(name)
        }
        try retry(batch, head, list, exchange)
      } catch { exchange.respond(error) }
    }
  }

  /// Parses the optional body of a retry. Other fields are refused, because ignoring a filter would retry all tasks.
  private static func retryBody(_ bytes: [UInt8], isListed: Bool) throws(Problem) -> JSONValue? {
    let body = bytes.isEmpty ? .null : try JSONValue(body: bytes)
    guard !body.isNull else { return nil }
    let fields = ["secrets"] + (isListed ? RetryList.fields : [])
    guard let members = body.members, members.allSatisfy({ fields.contains($0.key.truncated) }) else {
      throw .badRequest(
        "The body must be an object with only secrets and, with ?listed=true, "
          + "\(RetryList.fields.joined(separator: ", ")). Select tasks with ?status=, ?code= and ?host=.")
    }
    return body
  }

  /// Continues a retry once its secrets and its optional list of tasks are known, by creating and filling the draft.
  private func retry(_ batch: BatchRecord, _ head: SubmissionHead, _ list: RetryList?, _ exchange: HTTPExchange)
    throws(Problem)
  {
    try withAncestor(head, exchange) { [self] ancestor throws(Problem) in
      try chooser.withChoice(of: batch, exchange) { [self] choice throws(Problem) in
        try beginDraft(exchange, head) { [self] draft in
          draft.options.name = head.options.name ?? batch.name
          draft.ancestor = ancestor
          fill(draft, from: batch, choice, list, head, exchange)
        }
      }
    }
  }

  /// Copies the selected tasks and the settings of `batch` into the draft, and then accepts or rejects the draft.
  ///
  /// - Parameter choice: the query's filter that selects the tasks to retry.
  private func fill(
    _ draft: BatchDraft, from batch: BatchRecord, _ choice: RetryChoice, _ list: RetryList?,
    _ head: SubmissionHead, _ exchange: HTTPExchange
  ) {
    let retry = choice.retry(of: batch, isListed: list != nil)
    draft.retry = retry
    draft.change = batch.change
    // A doubt concerns the indexes of the original batch, and would end these tasks without sending them.
    draft.change.doubt = nil
    draft.trace = batch.manifest.trace
    // Send the results to the same pool as the original batch did, if that pool can still receive them.
    draft.options.resultsTo = batch.manifest.resultsTo.map(\.name).flatMap { name in
      pools.obstacle(toFeeding: name, takingFrom: []) == nil ? name : nil
    }
    // Register the retry before reading its tasks, so that two concurrent requests do not both rerun them.
    retries.register(draft.id, RetryRecord(selection: retry, links: [], owner: exchange.caller?.name))
    RetriedTasks(of: batch, choice, list, for: draft, exchange, checkCapacity: batchQuota.rejection) { [self] problem in
      let problem =
        problem
        ?? claimRetriedTasks(of: draft, exchange, owner: batch.manifest.owner, isExclusive: choice.skipsRetried)
      if let problem {
        refuse(exchange, draft, problem)
      } else {
        log.audit(.retryBatch, batch.id.text, detail: "batch=\(draft.id.text)", by: exchange)
        accept(exchange, head, draft, head.digest)
      }
    }.readNext()
  }

  /// Creates a draft and passes it to `read`, unless the request's idempotency key was used before.
  private func beginDraft(_ exchange: HTTPExchange, _ head: SubmissionHead, _ read: (BatchDraft) -> Void)
    throws(Problem)
  {
    if let failure = journal.engine.failure { throw .noSpace(failure) }
    try keys.performOnce(exchange, head, in: .submissions) { [self] original in
      registry.find(original.destination) { [self] batch in
        guard let batch else { return exchange.respond(.unreadable) }
        respondAccepted(exchange, head, batch, status: 200)
      }
    } perform: { reservation throws(Problem) in
      try batchQuota.admitBatch(of: exchange.caller)
      let draft = creator.makeDraft()
      draft.options = head.options
      draft.reservation = reservation
      read(draft)
    }
  }

  // MARK: Accepting or rejecting a submission

  /// Rejects a submission. The response is sent only after the draft is deleted from disk, because the client may
  /// resubmit as soon as it learns that nothing was stored.
  func refuse(_ exchange: HTTPExchange, _ draft: BatchDraft, _ problem: Problem) {
    forget(draft)
    journal.drop(draft.id) { [reservation = draft.reservation] in
      reservation?.release()
      exchange.respond(problem)
    }
  }

  /// Removes the retry registration and the secrets of a draft that will not become a batch.
  private func forget(_ draft: BatchDraft) {
    retries.forget(draft.id)
    secrets.erase(draft.id)
  }

  /// Stores the secrets and then commits the batch, so that an accepted batch never lacks its secrets.
  func accept(_ exchange: HTTPExchange, _ head: SubmissionHead, _ draft: BatchDraft, _ digest: BodyDigest) {
    secrets.store(draft.options.secrets, for: draft.id) { [self] failure in
      if let failure { return refuse(exchange, draft, .secretsNotStored(failure)) }
      commit(exchange, head, draft, digest)
    }
  }

  /// Builds the batch's manifest (its identity and settings), claims its pools, makes the batch durable, and responds.
  private func commit(_ exchange: HTTPExchange, _ head: SubmissionHead, _ draft: BatchDraft, _ digest: BodyDigest) {
    let options = draft.options
    var manifest = BatchManifest(
      id: draft.id, name: options.name ?? options.defaultName, createdAt: WallClock.now, hasIDs: draft.tasks.hasIDs,
      idempotencyKey: head.idempotencyKey, digest: head.idempotencyKey.map { _ in digest.value },
      callbackURL: options.callbackURL)
    manifest.retry = draft.retry
    manifest.secretNames = options.secrets.names
    manifest.owner = exchange.caller?.name
    manifest.retryLinks = draft.retryLinks
    manifest.trace = exchange.request.headers[TraceParent.field].flatMap { TraceParent($0) } ?? draft.trace
    // A batch that gets more tasks later, from a client or from pools, must store its defaults for those tasks.
    if options.isOpen || draft.poolJoin != nil {
      manifest.isOpen = true
      manifest.defaults = draft.tasks.defaults.map { Array($0.source.bytes) }
    }
    /// All the pools that the batch takes items from or feeds.
    var claimed: [PoolRecord] = []
    var resultPool: PoolRecord?
    do throws(Problem) {
      if let name = options.resultsTo,
        let problem = pools.obstacle(toFeeding: name, takingFrom: draft.poolJoin?.take ?? [])
      {
        throw problem
      }
      if let poolJoin = draft.poolJoin {
        claimed = try pools.claim(poolJoin.take)
        manifest.poolJoin = BatchManifest.PoolJoin(
          template: Array(poolJoin.template.bytes), sources: claimed.map { .init(name: $0.name, pool: $0.id) })
      }
      if let name = options.resultsTo {
        let pool = try pools.claim(resultsTo: name)
        manifest.resultsTo = BatchManifest.NamedPool(name: name, pool: pool.id)
        claimed.append(pool)
        resultPool = pool
      }
    } catch {
      pools.release(claimed)
      return refuse(exchange, draft, error)
    }
    creator.commit(draft, as: manifest) { [self, claimed, resultPool] created in
      draft.reservation?.release()
      if case .success(let batch) = created { pools.begin(batch) }
      pools.release(claimed)
      if let resultPool { pools.endClaim(toFeed: resultPool) }
      switch created {
      case .success(let batch):
        settleDeadLetters(retriedBy: batch) { [self] in
          respondAccepted(exchange, head, batch, status: 202, duplicates: draft.duplicates)
        }
      case .failure(let problem):
        forget(draft)
        exchange.respond(problem)
      }
    }
  }

  /// A queue (a long-lived chain of batches) keeps copies of its failed tasks, called dead letters. If `batch` retries
  /// such tasks, this marks their dead letters as retried.
  ///
  /// For `POST /batches/{id}/retry`, `then` is called only after that update. Before the update, the new batch is the
  /// only record of the retry, and the client may delete the batch as soon as it has the response.
  private func settleDeadLetters(retriedBy batch: BatchRecord, _ then: @escaping () -> Void) {
    if let source = batch.manifest.retry?.of { return queues.updateDeadLetters(of: source, then) }
    for source in RetryRecord(batch.manifest).sources { queues.updateDeadLetters(of: source) }
    then()
  }

  /// Responds with the batch's status or, with `?follow=`, streams its results.
  ///
  /// - Parameter duplicates: the number of submitted tasks that were dropped as duplicates.
  private func respondAccepted(
    _ exchange: HTTPExchange, _ head: SubmissionHead, _ batch: BatchRecord, status: Int, duplicates: Int = 0
  ) {
    let location = "/batches/\(batch.id.text)"
    guard head.options.follows else {
      let receipt = duplicates > 0 ? TaskReceipt(first: 0, duplicates: duplicates) : nil
      let document = renderer.bytes(of: batch, receipt: receipt)
      return exchange.respond(status: status, headers: ["Location": location], json: document)
    }
    results.follow(batch, exchange, headers: ["Location": location])
  }
}
