import Coordinator
import Flags
import JSON

/// `ignareo pools` and `ignareo pool`. A pool is a named collection of items (JSON values) on the coordinator. A batch
/// creates tasks by filling a template with items that it takes from pools.
extension Command {
  static let pools = Command(
    "pools", "", "lists the pools, which hold items for task templates",
    examples: ["ignareo pools"], flags: ClusterClient.flags
  ) { flags in
    try flags.expectOperands(atMost: 0)
    return try ClusterClient.show(flags, as: PoolCommand.table) { try await $0.fetchJSON("/pools?limit=1000") }
  }

  static let pool = Command(
    "pool", "NAME [add FILE|- | close | drop]", "shows a pool, adds items to it, closes it or deletes it",
    examples: ["ignareo pool page add pages.ndjson", "ignareo pool page close"],
    details: """
      add: FILE has one item per line (any JSON value), or is a table (CSV, TSV) whose rows become objects keyed by \
      the headings. The file is added atomically, at most 64 MiB per call.
      close: accepts no more items; batches that take from the pool finish when it is empty.
      drop: deletes the pool, unless a batch takes from it.
      A batch makes tasks from items with a template, such as
        {"template":{"task":"http","args":{"url":"{{page}}","headers":{"X-User":"{{account.user}}"}}},
         "take":["page","account"]}
      Each task takes one item from each pool. An item is used once, unless the pool was created with --reuse.
      """,
    flags: ClusterClient.flags + SourcePlan.fileFlags + [
      .dryRun, .reuse,
      .idempotencyKey.described(as: "add: repeating the command with the same key and file adds nothing"),
    ]
  ) { flags in
    let plan = try PoolPlan(flags)
    return try ClusterClient.show(flags, as: PoolCommand.text) { try await plan.run($0) }
  }
}

extension AnyFlag {
  fileprivate static let reuse = Flag(
    "reuse", .value("N", expecting: "a positive integer") { Int($0).flatMap { $0 > 0 ? $0 : nil } },
    "add: up to N tasks at a time share an item, and it returns to the pool", env: .read)
}

/// The parsed arguments of `ignareo pool`.
struct PoolPlan: Sendable {
  enum Action: Sendable {
    case show, close, drop
    case add(AddPlan)
  }

  let name: String
  let action: Action

  init(_ flags: ScannedFlags) throws(UsageError) {
    name = try Self.name(of: "pool", flags)
    let verb = flags.operands.dropFirst().first
    switch verb {
    case nil: action = .show
    case "close"?: action = .close
    case "drop"?: action = .drop
    case "add"?:
      var plan = try AddPlan(flags, file: flags.operand("FILE", at: 2, of: 3), makesItems: true)
      plan.submission.options.reuse = try flags[.reuse]
      action = .add(plan)
    case let other?:
      throw UsageError(origin: "'\(Table.printable(other))'", reason: "must be add, close or drop")
    }
    if verb != "add" {
      try flags.expectOperands(atMost: 2)
      try flags.refuse([.reuse, .idempotencyKey, .format, .dryRun], "applies only to add")
    }
  }

  /// Returns the name of a pool or queue if it is safe in a URL path. The coordinator does the remaining validation.
  static func name(of kind: String, _ flags: ScannedFlags) throws(UsageError) -> String {
    try checked(name: flags.operand("NAME", of: .max), of: kind, origin: "NAME")
  }

  static func checked(name: String, of kind: String, origin: String) throws(UsageError) -> String {
    // ASCII letters (`| 0x20` converts to lowercase), digits, `_` and `-`.
    guard !name.isEmpty,
      name.utf8.allSatisfy({ ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || $0 == 0x5f || $0 == 0x2d })
    else {
      throw UsageError(
        origin: origin, reason: "'\(Table.printable(name))' is not a valid \(kind) name; use letters, digits, _ and -")
    }
    return name
  }

  /// Performs the requested action.
  ///
  /// - Returns: the pool's status, or nil if there is none to show, as after `drop`.
  func run(_ client: ClusterClient) async throws(Failure) -> JSONValue? {
    switch action {
    case .show: return try await client.fetchJSON("/pools/\(name)")
    case .close: return try await client.fetchJSON("/pools/\(name)/close", method: "POST")
    case .drop:
      try await client.sendIgnoringResponse("/pools/\(name)", method: "DELETE")
      return nil
    case .add(let plan): return try await plan.send(to: .items(pool: name), client)
    }
  }
}

enum PoolCommand {
  /// Formats a `GET /pools` response (`{"pools":[…]}`) as a table.
  static func table(_ response: JSONValue) -> String {
    var table = Table([
      .left("NAME"), .left("STATE"), .right("ITEMS"), .right("FREE"), .right("LEASED"), .right("USED"),
      .right("FAILED"), .right("REUSE"), .right("BATCHES"),
    ])
    response["pools"]?.forEachElement { pool in
      func count(_ key: String) -> String { Quantity.count(pool[key]?.int ?? 0) }
      table.add([
        pool["name"]?.string ?? "?", pool["state"]?.string ?? "?", count("items"), count("free"), count("leased"),
        count("used"), count("failed"), pool["reuse"]?.int.map(Quantity.count) ?? "-",
        Quantity.count(pool["batches"]?.elements?.count ?? 0),
      ])
    }
    let more = response["next"] == nil ? "" : "and more: see GET /pools?after=\(response["next"]?.string ?? "")\n"
    return table.rows.isEmpty ? "no pools\n" : table.text() + more
  }

  static func text(_ pool: JSONValue) -> String {
    var table = Table([.left(""), .left("")])
    func add(_ label: String, _ value: String?) {
      if let value { table.add([label, value]) }
    }
    add("pool", pool["name"]?.string)
    add("state", pool["state"]?.string)
    add("created", pool["created_at"]?.string)
    add("tasks at a time", pool["reuse"]?.int.map(Quantity.count))
    for key in ["items", "free", "leased", "used", "returned", "failed"] {
      guard let count = pool[key]?.int, count > 0 || key == "items" || key == "free" else { continue }
      add(key, Quantity.count(count))
    }
    add("damage", pool["damage"]?.string)
    for batch in pool["batches"]?.elements ?? [] { add("taken by", batch.string) }
    return table.text()
  }
}
