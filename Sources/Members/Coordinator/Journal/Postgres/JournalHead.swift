import Postgres

/// A journal's row in `ignareo_journals`, with its recent elections. The coordinators that share the journal elect one
/// of them, which holds a lease and makes numbered commits. A random token identifies the winner of each election.
struct JournalHead: Sendable {
  struct Election: Sendable, Equatable {
    let token: String
    /// The number of the first commit that the winner could make.
    let firstSeq: Int
  }

  let id: Int
  /// The name by which nodes recognize this journal. Copies of the data have the same identity.
  let identity: String
  /// The token of the last elected coordinator; nil if it has resigned.
  let token: String?
  /// The number of the last commit.
  let seq: Int
  /// Whether the lease has not expired yet.
  let isLeased: Bool
  /// The URL of the last elected coordinator.
  let address: String?
  /// The total time that coordinators have run with this journal, in milliseconds.
  let uptime: Int64
  /// Identifies the key that encrypts the secrets.
  let keyID: String?
  /// How many times the database was found to have lost acknowledged commits.
  var lossCount = 0
  /// Whether the batches have yet to be paused in response to the last such loss.
  var hasUnhandledLoss = false
  /// Lets clients recognize coordinators that share idempotency keys. `identity` cannot serve that purpose, because two
  /// imports of one directory have the same identity.
  var groupID = ""
  /// The lease's expiry time as text. It changes with every renewal.
  var expiry = ""
  /// The state of the elected coordinator's offer to hand over its lease, if there is one.
  var offer: LeaseOffer?
  /// Oldest first.
  let elections: [Election]

  static func query(name: String) -> PostgresStatement {
    PostgresStatement(
      """
      SELECT id, identity, token, seq, lease_expires > clock_timestamp(), address, worked, key_id,
        (SELECT string_agg(e.token || ' ' || e.first_seq, ',' ORDER BY e.number)
          FROM ignareo_elections e WHERE e.journal = id),
        losses, losses > handled_losses, group_id::text, lease_expires::text,
        (SELECT \(LeaseOffer.state) FROM ignareo_elections e WHERE e.journal = id AND e.number = election)
      FROM ignareo_journals WHERE name = $1
      """, [.text(name)])
  }
}

extension JournalHead {
  /// - Parameter rows: the result of `query`.
  init(_ rows: [PostgresRow], name: String) throws(PostgresError) {
    guard let row = rows.first, let id = row.integer(0), let identity = row.text(1), let seq = row.integer(3),
      let isLeased = row.bool(4),
      let uptime = row.integer(6)
    else { throw .journal("the database has no journal named '\(name)' any more; a restart creates an empty one") }
    let elections = (row.text(8) ?? "").split(separator: ",").compactMap { election -> Election? in
      let words = election.split(separator: " ")
      return words.count == 2 ? Int(words[1]).map { Election(token: String(words[0]), firstSeq: $0) } : nil
    }
    self.init(
      id: id, identity: identity, token: row.text(2), seq: seq, isLeased: isLeased, address: row.text(5),
      uptime: Int64(uptime), keyID: row.text(7), lossCount: row.integer(9) ?? 0,
      hasUnhandledLoss: row.bool(10) ?? false, groupID: row.text(11) ?? "", expiry: row.text(12) ?? "",
      offer: row.text(13).flatMap(LeaseOffer.init), elections: elections)
  }

  /// The token of the coordinator that made a commit; nil if it is too old to know.
  func author(of seq: Int) -> String? { elections.last { $0.firstSeq <= seq }?.token }

  /// Whether this journal has every commit of another copy. Commit numbers alone cannot show that, because two copies
  /// can each make a different commit with the same number. So the same coordinator must also have made the other
  /// copy's last commit in both. A `seq` of 0 means no commits.
  func contains(_ other: JournalHead) -> Bool {
    other.seq == 0
      || identity == other.identity && seq >= other.seq && author(of: other.seq) == other.author(of: other.seq)
  }

  /// Whether the journal has every commit of a coordinator's local copy, as far as its position shows.
  func contains(_ cache: CachePosition?) -> Bool { cache?.status(at: self) != .diverged }
}
