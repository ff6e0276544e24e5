import Clockwork
import Loop
import Postgres

/// A standby's side of leader election. Coordinators that share a PostgreSQL journal compete for a lease in the
/// database, whose owner is the active coordinator. While another coordinator is active, this class replays the journal
/// into a local cache. It claims the lease once it is free.
///
/// An owner that cannot reach any node offers its lease, and a standby that can reach one accepts the offer.
///
/// Guarded by: the loop's thread.
final class Candidate: @unchecked Sendable {
  enum Progress {
    /// The cache lags the database, so the next step should follow immediately.
    case catchingUp
    case waiting
    case elected(Mandate)
  }

  /// The result of winning an election.
  struct Mandate {
    /// The journal's row in the database, as of the claim.
    let head: JournalHead
    /// The random token that identifies this coordinator as the lease's owner.
    let token: String
    /// Whether this database may be a copy, in which case the previous owner may still be active on the original.
    let mayBeCopy: Bool
  }

  /// The URL of the active coordinator; nil if there is none, or the database is unreachable.
  private(set) var activeURL: String?
  /// The journal's row in the database (its lease and latest commit), as last read.
  private(set) var head: JournalHead?
  /// Returns whether this standby can reach any node over HTTP.
  var reachesNode: () -> Bool = { false }
  private let database: JournalDatabase
  private let follower: JournalFollower
  private let address: String
  /// The ID of this coordinator's key for encrypting secrets in the journal.
  private let keyID: String?
  private let loop: EventLoop
  private var token = FencedWriter.makeToken()
  private var policy = ClaimPolicy()
  /// Whether one of the database's hosts has been selected. False initially, and after a database failure.
  private var hasSelectedHost = false

  /// - Parameter address: this coordinator's URL.
  init(_ database: JournalDatabase, _ follower: JournalFollower, address: String, keyID: String?, on loop: EventLoop) {
    self.database = database
    self.follower = follower
    self.address = address
    self.keyID = keyID
    self.loop = loop
  }

  /// Runs one poll: reads the lease, replays new commits, and claims the lease if it is free.
  func step() async throws -> Progress {
    do { return try await followOrClaim() } catch let error as PostgresError where error.isLockTimeout {
      try await checkForObstacle()
      throw error
    }
  }

  private func followOrClaim() async throws -> Progress {
    let head: JournalHead
    do throws(PostgresError) { head = try await readHead() } catch {
      activeURL = nil
      hasSelectedHost = false
      policy.recordOutage(at: loop.now)
      throw error
    }
    recordHead(head)
    policy.observe(head)
    // Catch up before claiming, so that the standby with the most up-to-date cache wins.
    guard try await follower.follow(to: head, on: loop) else { return .catchingUp }
    if !head.isLeased { try await checkForObstacle() }
    let acceptsOffer = head.offer != nil && reachesNode()
    if acceptsOffer, head.isLeased, let owner = head.token { await database.record(.accepted, owner: owner) }
    guard policy.mayClaim(head, as: token, acceptsOffer: acceptsOffer, at: loop.now) else { return .waiting }
    // The lease may have expired only because its owner has moved to another database host.
    let host = database.hosts.current
    try await database.hosts.select()
    guard database.hosts.current == host else {
      policy.forgetObservations()
      return .catchingUp
    }
    let claimed = try await database.claim(token: token, address: address, keyID: keyID)
    recordHead(claimed)
    guard claimed.token == token else { return .waiting }
    // Each election uses a new token.
    defer { token = FencedWriter.makeToken() }
    return .elected(Mandate(head: claimed, token: token, mayBeCopy: !policy.hasFencedPredecessor(claimed)))
  }

  /// Reads the journal's row. If the current host lacks commits that the cache has, selects a host again, because
  /// commits count as lost only if no host has them.
  private func readHead() async throws(PostgresError) -> JournalHead {
    if hasSelectedHost, case let head = try await database.head(), head.contains(follower.cache.latest) {
      return head
    }
    try await database.hosts.select()
    hasSelectedHost = true
    policy.forgetObservations()
    return try await database.head()
  }

  /// Throws if the database responds but is in a state in which no coordinator can commit.
  private func checkForObstacle() async throws(PostgresError) {
    guard let obstacle = await database.obstacle() else { return }
    // The session that wants the table lock may itself be blocked by a frozen owner, so end that owner's session.
    await database.evictLockHolder(token: token)
    policy.recordOutage(at: loop.now)
    throw .journal(obstacle.text)
  }

  private func recordHead(_ head: JournalHead) {
    self.head = head
    // A lease with this coordinator's own address belongs to an earlier process that has died.
    activeURL = head.isLeased && head.address != address ? head.address : nil
  }
}
