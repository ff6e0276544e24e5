package import Clockwork
package import JSON
package import Messages

/// Who a batch is, as its log keeps it.
package struct BatchManifest: Sendable, Equatable {
  /// Tells two submissions under one idempotency key apart.
  package struct Digest: Sendable, Equatable {
    package var first: UInt64
    package var second: UInt64
    package var count: Int

    package init(first: UInt64, second: UInt64, count: Int) {
      (self.first, self.second, self.count) = (first, second, count)
    }
  }

  package var id: UUIDv7
  package var name: String?
  package var createdAt: Timestamp
  /// Whether any of its tasks has an `id` or a `meta`.
  package var hasIDs: Bool
  package var idempotencyKey: String?
  package var digest: Digest?
  /// The story that its submission belongs to.
  package var trace: TraceParent?
  /// Whose token it came with; nil where none was asked for.
  package var owner: String?
  /// The batch whose failed tasks these are, once more.
  package var retry: Retry?
  /// Empty for a retry that a released coordinator made, or that has too many runs.
  package var retryLinks: [RetryLink] = []
  /// Called when the batch has ended.
  package var callbackURL: String?
  /// Those that came with it. Their values are stored elsewhere.
  package var secretNames: [String] = []
  /// Whether more tasks may come after the first ones, until the batch is closed.
  package var isOpen = false
  /// An open batch's task fields where a task says nothing: JSON.
  package var defaults: [UInt8]?
  /// The pools from which the coordinator makes an open batch's tasks, and the task that it makes; nil for others.
  package var joining: Joining?
  /// The pool that gets the values of its tasks that are ok.
  package var resultsTo: NamedPool?
  /// Nil unless it is a segment of a queue.
  package var queue: QueueMembership?
  /// The call that brought the tasks before this record, where it had a key: a second one adds nothing.
  package var addition: Addition?
  /// When the tasks before this record came, where that was later than the batch.
  package var addedAt: Timestamp?

  package struct Retry: Sendable, Equatable {
    package var of: UUIDv7
    /// How they had ended, with which codes and at which hosts; none for any.
    package var statuses: [String]
    package var codes: [String]
    package var hosts: [String]
    /// How many results the old batch had then: what failed later was not among them.
    package var results: Int

    package init(of batch: UUIDv7, statuses: [String], codes: [String], hosts: [String] = [], results: Int) {
      (of, self.statuses, self.codes, self.hosts, self.results) = (batch, statuses, codes, hosts, results)
    }
  }

  /// A pool may be deleted, and another one have its name: the id tells them apart.
  package struct NamedPool: Sendable, Equatable {
    package var name: String
    package var pool: UUIDv7

    package init(name: String, pool: UUIDv7) { (self.name, self.pool) = (name, pool) }
  }

  package struct Joining: Sendable, Equatable {
    package var template: [UInt8]
    package var sources: [NamedPool]

    package init(template: [UInt8], sources: [NamedPool]) { (self.template, self.sources) = (template, sources) }
  }

  /// All pools that it names.
  package var pools: [UUIDv7] { ((joining?.sources ?? []) + (resultsTo.map { [$0] } ?? [])).map(\.pool) }

  package struct Addition: Sendable, Equatable {
    package var key: String
    /// The client that sent the key; nil if it was not authenticated, or a released coordinator stored the key.
    package var owner: String?
    package var digest: Digest
    /// Nil for the items of a pool, and where a released coordinator took the tasks.
    package var receipt: TaskReceipt?

    package init(key: String, owner: String? = nil, digest: Digest) {
      (self.key, self.owner, self.digest) = (key, owner, digest)
    }
  }

  package init(
    id: UUIDv7, name: String? = nil, createdAt: Timestamp, hasIDs: Bool = false, idempotencyKey: String? = nil,
    digest: Digest? = nil, callbackURL: String? = nil
  ) {
    (self.id, self.name, self.createdAt, self.hasIDs) = (id, name, createdAt, hasIDs)
    (self.idempotencyKey, self.digest, self.callbackURL) = (idempotencyKey, digest, callbackURL)
  }

  /// Nil for what no coordinator wrote.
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
      func words(_ name: String) -> [String] { json[name]?.elements?.compactMap(\.string) ?? [] }
      return Retry(
        of: old, statuses: words("retry_status"), codes: words("retry_code"), hosts: words("retry_host"),
        results: json["retry_results"]?.int ?? 0)
    }
    retryLinks = json["retry_links"]?.elements?.compactMap(RetryLink.init) ?? []
    digest = json["digest"].flatMap { Digest($0) }
    secretNames = json["secret_names"]?.elements?.compactMap(\.string) ?? []
    isOpen = json["open"]?.bool ?? false
    defaults = json["defaults"].map { Array($0.bytes) }
    joining = Joining(json)
    resultsTo = json["results_to"].flatMap { NamedPool.list($0).first }
    queue = json["queue"].flatMap(QueueMembership.init)
    addedAt = json["added_ms"]?.int.map { Timestamp(milliseconds: Int64($0)) }
    if let key = json["added_key"]?.string, let digest = json["added_digest"].flatMap({ Digest($0) }) {
      addition = Addition(key: key, owner: json["added_by"]?.string, digest: digest)
      addition?.receipt = TaskReceipt(membersOf: json)
    }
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
    if let joining {
      writer.member("template", JSONValue(trusted: joining.template[...]))
      writer.object("take") { take in for source in joining.sources { take.member(source.name, source.pool.text) } }
    }
    if let resultsTo { writer.object("results_to") { $0.member(resultsTo.name, resultsTo.pool.text) } }
    if let queue { writer.object("queue") { queue.write(into: &$0) } }
    if let addedAt { writer.member("added_ms", addedAt.milliseconds) }
    if let addition {
      writer.member("added_key", addition.key)
      writer.member("added_by", ifPresent: addition.owner)
      writer.array("added_digest") { addition.digest.write(into: &$0) }
      addition.receipt?.write(into: &writer)
    }
  }

  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object { write(into: &$0) }
    return writer.bytes
  }
}

extension BatchManifest.Digest {
  fileprivate init?(_ json: JSONValue) {
    guard let words = json.elements, words.count == 3, let first = words[0].string.flatMap({ UInt64($0) }),
      let second = words[1].string.flatMap({ UInt64($0) }), let count = words[2].int
    else { return nil }
    self.init(first: first, second: second, count: count)
  }

  /// As text: JSON's readers may have no whole numbers of 64 bits.
  fileprivate func write(into array: inout JSONWriter) {
    array.string(String(first))
    array.string(String(second))
    array.int(count)
  }
}

extension BatchManifest.Retry {
  /// As members of an object: in the journal and in the batch's document alike.
  package func write(into writer: inout JSONWriter) {
    writer.member("retry_of", of.text)
    writer.member("retry_status", statuses)
    if !codes.isEmpty { writer.member("retry_code", codes) }
    if !hosts.isEmpty { writer.member("retry_host", hosts) }
    writer.member("retry_results", results)
  }
}

extension BatchManifest.Joining {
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
  /// As a pool's log keeps it.
  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("added_key", key)
      $0.member("added_by", ifPresent: owner)
      $0.array("added_digest") { digest.write(into: &$0) }
    }
    return writer.bytes
  }

  /// Nil for a call that had no key.
  init?(_ bytes: ArraySlice<UInt8>) {
    guard !bytes.isEmpty, let json = try? JSONValue.parse(bytes), let key = json["added_key"]?.string,
      let digest = json["added_digest"].flatMap({ BatchManifest.Digest($0) })
    else { return nil }
    self.init(key: key, owner: json["added_by"]?.string, digest: digest)
  }
}

extension BatchManifest {
  /// How long after the batch's acceptance a moment is, both in milliseconds since 1970: 139 years at most, whatever
  /// the journal says, so that no sum overflows.
  func age(at moment: Int64) -> Int64 {
    let (age, overflow) = moment.subtractingReportingOverflow(createdAt.milliseconds)
    return overflow ? 0 : min(max(0, age), 1 << 42)
  }
}
