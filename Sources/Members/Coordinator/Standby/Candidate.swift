import Clockwork
import Loop
import Postgres

/// Follows the journal while another coordinator is active, and claims the lease when it is free.
///
/// Guarded by: the loop's thread.
final class Candidate: @unchecked Sendable {
  enum Progress {
    /// The cache is behind the database, and the next step should follow at once.
    case catchingUp
    case waiting
    case elected(Mandate)
  }

  struct Mandate {
    let head: JournalHead
    let token: String
    /// The previous owner may still be active, on the original of this database.
    let mayBeCopy: Bool
  }

  /// The URL of the active coordinator; nil if there is none, or the database cannot be asked.
  private(set) var active: String?
  /// The journal's row when it was last read.
  private(set) var head: JournalHead?
  var reachesNode: () -> Bool = { false }
  private let database: JournalDatabase
  private let follower: JournalFollower
  private let address: String
  private let keyID: String?
  private let loop: EventLoop
  private var token = FencedWriter.makeToken()
  private var policy = ClaimPolicy()
  /// False at the start, and after the database has failed.
  private var hasSelectedHost = false

  /// - Parameter address: this coordinator's URL.
  init(_ database: JournalDatabase, _ follower: JournalFollower, address: String, keyID: String?, on loop: EventLoop) {
    (self.database, self.follower, self.address, self.keyID, self.loop) = (database, follower, address, keyID, loop)
  }

  func step() async throws -> Progress {
    do { return try await followOrClaim() } catch let error as PostgresError where error.isLockTimeout {
      try await checkForObstacle()
      throw error
    }
  }

  private func followOrClaim() async throws -> Progress {
    let head: JournalHead
    do throws(PostgresError) { head = try await readHead() } catch {
      (active, hasSelectedHost) = (nil, false)
      policy.recordOutage(at: loop.now)
      throw error
    }
    note(head)
    policy.observe(head)
    // Before the claim, so that the standby with the warmest cache wins.
    guard try await follower.follow(to: head, on: loop) else { return .catchingUp }
    if !head.isLeased { try await checkForObstacle() }
    let acceptsOffer = head.offer != nil && reachesNode()
    if acceptsOffer, head.isLeased, let owner = head.token { await database.record(.accepted, owner: owner) }
    guard policy.mayClaim(head, as: token, acceptsOffer: acceptsOffer, at: loop.now) else { return .waiting }
    // The lease may have expired only because its owner has moved to another host.
    let host = database.hosts.current
    try await database.hosts.select()
    guard database.hosts.current == host else {
      policy.forgetObservations()
      return .catchingUp
    }
    let claimed = try await database.claim(token: token, address: address, keyID: keyID)
    note(claimed)
    guard claimed.token == token else { return .waiting }
    defer { token = FencedWriter.makeToken() }
    return .elected(Mandate(head: claimed, token: token, mayBeCopy: !policy.hasFencedPredecessor(claimed)))
  }

  /// Commits count as lost only if no other host has them.
  private func readHead() async throws(PostgresError) -> JournalHead {
    if hasSelectedHost, case let head = try await database.head(), head.contains(follower.cache.latest) {
      return head
    }
    try await database.hosts.select()
    hasSelectedHost = true
    policy.forgetObservations()
    return try await database.head()
  }

  private func checkForObstacle() async throws(PostgresError) {
    guard let obstacle = await database.obstacle() else { return }
    // The table lock may itself be waiting for a frozen owner.
    await database.evictLockHolder(token: token)
    policy.recordOutage(at: loop.now)
    throw .journal(obstacle.text)
  }

  private func note(_ head: JournalHead) {
    self.head = head
    // A lease with this coordinator's own address belongs to a process that has died.
    active = head.isLeased && head.address != address ? head.address : nil
  }
}
