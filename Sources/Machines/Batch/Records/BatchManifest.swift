package import Clockwork
package import JSON
package import Messages

/// The identity and settings of a batch, as stored in its task log. The manifest is written again after each group of
/// added tasks.
///
/// An open batch accepts more tasks after its submission. A pool is a named collection of input values (items) from
/// which the coordinator builds tasks.
package struct BatchManifest: Sendable, Equatable {
  /// A hash and the length of a request body. It distinguishes different requests that use the same idempotency key.
  package struct Digest: Sendable, Equatable {
    /// The two halves of the 128-bit hash.
    package var first: UInt64
    package var second: UInt64
    /// The body's length in bytes.
    package var count: Int

    package init(first: UInt64, second: UInt64, count: Int) {
      self.first = first
      self.second = second
      self.count = count
    }
  }

  package var id: UUIDv7
  package var name: String?
  package var createdAt: Timestamp
  /// Whether any of its tasks has an `id` or a `meta`.
  package var hasIDs: Bool
  /// The client's key for the submission. Repeating the submission with the same key creates no second batch.
  package var idempotencyKey: String?
  /// The digest of the submission's body.
  package var digest: Digest?
  /// The W3C trace context of the submission.
  package var trace: TraceParent?
  /// The authenticated client that submitted the batch. Nil if authentication was not required.
  package var owner: String?
  /// Set if this batch retries the failed tasks of an earlier batch.
  package var retry: Retry?
  /// Maps the earlier batch's tasks to their retries. Empty if an older release created the retry, or if the mapping
  /// was too large.
  package var retryLinks: [RetryLink] = []
  /// The webhook that is called when the batch has ended.
  package var callbackURL: String?
  /// The names of the secrets that were submitted with the batch. Their values are stored elsewhere.
  package var secretNames: [String] = []
  /// Whether more tasks may come after the first ones, until the batch is closed.
  package var isOpen = false
  /// For an open batch, the default values of task fields, as JSON.
  package var defaults: [UInt8]?
  /// The task template and the pools whose items fill it in. Nil unless the batch builds its tasks from pools.
  package var poolJoin: PoolJoin?
  /// The pool that receives the result values of successful tasks.
  package var resultsTo: NamedPool?
  package var kind = BatchKind.ordinary
  /// The idempotency key of the request that added the latest group of tasks, if the request had one. Repeating that
  /// request adds nothing.
  package var addition: Addition?
  /// Whether no addition had an idempotency key. Set only in the record of a segment's end.
  package var isKeyless = false
  /// When the latest group of tasks was added, if that was after the batch's creation.
  package var addedAt: Timestamp?

  package struct Retry: Sendable, Equatable {
    /// The batch whose tasks are retried.
    package var of: UUIDv7
    /// The statuses, error codes and hosts that selected the tasks to retry. An empty list matches any value.
    package var statuses: [String]
    package var codes: [String]
    package var hosts: [String]
    /// The number of results that the earlier batch had at the time of the retry. Later failures are not included.
    package var results: Int

    package init(of batch: UUIDv7, statuses: [String], codes: [String], hosts: [String] = [], results: Int) {
      of = batch
      self.statuses = statuses
      self.codes = codes
      self.hosts = hosts
      self.results = results
    }
  }

  /// A pool's name and ID. The ID is needed because a deleted pool's name can be reused.
  package struct NamedPool: Sendable, Equatable {
    package var name: String
    package var pool: UUIDv7

    package init(name: String, pool: UUIDv7) {
      self.name = name
      self.pool = pool
    }
  }

  /// How a batch builds its tasks from pools. Each task is `template` (JSON), filled in with one item from each pool in
  /// `sources`.
  package struct PoolJoin: Sendable, Equatable {
    package var template: [UInt8]
    package var sources: [NamedPool]

    package init(template: [UInt8], sources: [NamedPool]) {
      self.template = template
      self.sources = sources
    }
  }

  /// The IDs of all pools that the batch reads from or writes to.
  package var pools: [UUIDv7] { ((poolJoin?.sources ?? []) + (resultsTo.map { [$0] } ?? [])).map(\.pool) }

  /// Identifies a request that added tasks to a batch or items to a pool, so that a repeated request is detected.
  package struct Addition: Sendable, Equatable {
    package var key: String
    /// The client that sent the key. Nil if the client was not authenticated, or if an older release stored the key.
    package var owner: String?
    package var digest: Digest
    /// The indexes that the added tasks received. Nil for pool items, and if an older release accepted the tasks.
    package var receipt: TaskReceipt?
    /// When the request was accepted, in milliseconds of the coordinators' uptime. Nil if an older release accepted it.
    package var uptime: Int64?

    package init(key: String, owner: String? = nil, digest: Digest, uptime: Int64? = nil) {
      self.key = key
      self.owner = owner
      self.digest = digest
      self.uptime = uptime
    }
  }

  package init(
    id: UUIDv7, name: String? = nil, createdAt: Timestamp, hasIDs: Bool = false, idempotencyKey: String? = nil,
    digest: Digest? = nil, callbackURL: String? = nil
  ) {
    self.id = id
    self.name = name
    self.createdAt = createdAt
    self.hasIDs = hasIDs
    self.idempotencyKey = idempotencyKey
    self.digest = digest
    self.callbackURL = callbackURL
  }

  /// Decodes a manifest. Returns nil if the JSON is not a valid manifest.
  package init?(_ json: JSONValue) {
    guard let id = json["id"]?.string.flatMap({ UUIDv7($0) }), let created = json["created_ms"]?.int else { return nil }
    self.id = id
    createdAt = Timestamp(milliseconds: Int64(created))
    name = json["name"]?.string
    hasIDs = json["has_ids"]?.bool ?? false
    idempotencyKey = json["idempotency_key"]?.string
    callbackURL = json["callback_url"]?.string
    owner = json["owner"]?.string
    trace = json[TraceParent.field]?.string.flatMap { TraceParent($0) }
    retry = json["retry_of"]?.string.flatMap { UUIDv7($0) }.map { old in
      func strings(_ name: String) -> [String] { json[name]?.elements?.compactMap(\.string) ?? [] }
      return Retry(
        of: old, statuses: strings("retry_status"), codes: strings("retry_code"), hosts: strings("retry_host"),
        results: json["retry_results"]?.int ?? 0)
    }
    retryLinks = json["retry_links"]?.elements?.compactMap(RetryLink.init) ?? []
    digest = json["digest"].flatMap { Digest($0) }
    secretNames = json["secret_names"]?.elements?.compactMap(\.string) ?? []
    isOpen = json["open"]?.bool ?? false
    defaults = json["defaults"].map { Array($0.bytes) }
    poolJoin = PoolJoin(json)
    resultsTo = json["results_to"].flatMap { NamedPool.list($0).first }
    if let membership = json["queue"].flatMap(QueueMembership.init) { kind = .segment(membership) }
    if let definition = json["schedule"] { kind = .definition(Array(definition.bytes)) }
    addedAt = json["added_ms"]?.int.map { Timestamp(milliseconds: Int64($0)) }
    isKeyless = json["keyless"]?.bool ?? false
    addition = Addition(membersOf: json)
  }

  package func write(into writer: inout JSONWriter) {
    writer.member("id", id.text)
    writer.member("name", ifPresent: name)
    writer.member("created_ms", createdAt.milliseconds)
    writer.member("has_ids", hasIDs)
    writer.member("idempotency_key", ifPresent: idempotencyKey)
    writer.member("callback_url", ifPresent: callbackURL)
    writer.member("owner", ifPresent: owner)
    writer.member(TraceParent.field, ifPresent: trace?.text)
    retry?.write(into: &writer)
    if !retryLinks.isEmpty { writer.array("retry_links") { for link in retryLinks { $0.value(link.json) } } }
    if let digest { writer.array("digest") { digest.write(into: &$0) } }
    if !secretNames.isEmpty { writer.member("secret_names", secretNames) }
    if isOpen { writer.member("open", true) }
    if let defaults { writer.member("defaults", JSONValue(trusted: defaults[...])) }
    if let poolJoin {
      writer.member("template", JSONValue(trusted: poolJoin.template[...]))
      writer.object("take") { take in for source in poolJoin.sources { take.member(source.name, source.pool.text) } }
    }
    if let resultsTo { writer.object("results_to") { $0.member(resultsTo.name, resultsTo.pool.text) } }
    switch kind {
    case .ordinary: break
    case .segment(let membership): writer.object("queue") { membership.write(into: &$0) }
    case .definition(let json): writer.member("schedule", JSONValue(trusted: json[...]))
    }
    if isKeyless { writer.member("keyless", true) }
    Self.write(addedAt: addedAt, addition, into: &writer)
  }

  /// Writes the last members, which are the only ones that differ from one addition to the next.
  private static func write(addedAt: Timestamp?, _ addition: Addition?, into writer: inout JSONWriter) {
    if let addedAt { writer.member("added_ms", addedAt.milliseconds) }
    addition?.write(into: &writer)
  }

  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object { write(into: &$0) }
    return writer.bytes
  }

  /// Encodes the manifest that each addition repeats, and serializes the members that they share only once.
  struct AdditionEncoder: Sendable {
    /// The JSON object up to the members of the addition.
    private let prefix: [UInt8]

    init(_ manifest: consuming BatchManifest) {
      manifest.addedAt = nil
      manifest.addition = nil
      prefix = manifest.bytes.dropLast() + [UInt8(ascii: ",")]
    }

    func bytes(addedAt: Timestamp, _ addition: Addition?) -> [UInt8] {
      var writer = JSONWriter()
      writer.bytes.reserveCapacity(prefix.count + (addition == nil ? 64 : 256))
      writer.bytes += prefix
      BatchManifest.write(addedAt: addedAt, addition, into: &writer)
      writer.bytes.append(UInt8(ascii: "}"))
      return writer.bytes
    }
  }
}

extension BatchManifest.Digest {
  fileprivate init?(_ json: JSONValue) {
    guard let fields = json.elements, fields.count == 3, let first = fields[0].string.flatMap({ UInt64($0) }),
      let second = fields[1].string.flatMap({ UInt64($0) }), let count = fields[2].int
    else { return nil }
    self.init(first: first, second: second, count: count)
  }

  /// Writes the hashes as strings, because some JSON parsers cannot represent 64-bit integers.
  fileprivate func write(into array: inout JSONWriter) {
    array.string(String(first))
    array.string(String(second))
    array.int(count)
  }
}

extension BatchManifest.Retry {
  /// Writes the fields as members of the current object. The journal and the API's batch document use the same format.
  package func write(into writer: inout JSONWriter) {
    writer.member("retry_of", of.text)
    writer.member("retry_status", statuses)
    if !codes.isEmpty { writer.member("retry_code", codes) }
    if !hosts.isEmpty { writer.member("retry_host", hosts) }
    writer.member("retry_results", results)
  }
}

extension BatchManifest.PoolJoin {
  fileprivate init?(_ json: JSONValue) {
    guard let template = json["template"], let take = json["take"] else { return nil }
    self.init(template: Array(template.bytes), sources: BatchManifest.NamedPool.list(take))
  }
}

extension BatchManifest.NamedPool {
  fileprivate static func list(_ json: JSONValue) -> [Self] {
    (json.members ?? []).compactMap { member in
      member.value.string.flatMap { UUIDv7($0) }.map { Self(name: member.key.string, pool: $0) }
    }
  }
}

extension BatchManifest.Addition {
  /// The JSON encoding that a pool's log stores.
  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object { write(into: &$0) }
    return writer.bytes
  }

  /// Decodes `bytes`, or the manifest that records the addition. Returns nil for a request that had no idempotency key.
  package init?(_ bytes: ArraySlice<UInt8>) {
    guard !bytes.isEmpty, let json = try? JSONValue.parse(bytes) else { return nil }
    self.init(membersOf: json)
  }

  fileprivate init?(membersOf json: JSONValue) {
    guard let key = json["added_key"]?.string, let digest = json["added_digest"].flatMap({ BatchManifest.Digest($0) })
    else { return nil }
    self.init(
      key: key, owner: json["added_by"]?.string, digest: digest, uptime: json["added_uptime"]?.integer(as: Int64.self))
    receipt = TaskReceipt(membersOf: json)
  }

  fileprivate func write(into writer: inout JSONWriter) {
    writer.member("added_key", key)
    writer.member("added_by", ifPresent: owner)
    writer.array("added_digest") { digest.write(into: &$0) }
    if let uptime { writer.member("added_uptime", uptime) }
    receipt?.write(into: &writer)
  }
}

extension BatchManifest {
  /// The milliseconds from the batch's creation to `moment`, which is in milliseconds since 1970. The result is clamped
  /// to about 139 years, so that an invalid time in the journal cannot cause an overflow.
  func age(at moment: Int64) -> Int64 {
    let (age, overflow) = moment.subtractingReportingOverflow(createdAt.milliseconds)
    return overflow ? 0 : min(max(0, age), 1 << 42)
  }
}
