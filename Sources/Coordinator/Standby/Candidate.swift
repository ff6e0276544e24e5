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
    case elected(JournalHead, token: String)
  }

  /// The URL of the active coordinator; nil if there is none, or the database cannot be asked.
  private(set) var active: String?
  private let database: JournalDatabase
  private let follower: JournalFollower
  private let address: String
  private let keyID: String?
  private let loop: EventLoop
  private var token = FencedWriter.makeToken()
  /// An outage of the database lets a healthy owner's lease expire. The owner has until then to renew it.
  private var patientUntil: Instant?

  /// - Parameter address: this coordinator's URL.
  init(_ database: JournalDatabase, _ follower: JournalFollower, address: String, keyID: String?, on loop: EventLoop) {
    (self.database, self.follower, self.address, self.keyID, self.loop) = (database, follower, address, keyID, loop)
  }

  func step() async throws -> Progress {
    let head: JournalHead
    do throws(PostgresError) { head = try await database.head() } catch {
      (active, patientUntil) = (nil, loop.now + DatabaseLimits.renewalChance)
      throw error
    }
    note(head)
    // Before the claim, so that the standby with the warmest cache wins.
    guard try await follower.advance(to: head) else { return .catchingUp }
    let isFree = !head.isLeased && (head.token == nil || patientUntil.map { loop.now >= $0 } ?? true)
    // A claim whose response was lost may have succeeded.
    guard isFree || head.token == token else { return .waiting }
    let claimed = try await database.claim(token: token, address: address, keyID: keyID)
    note(claimed)
    guard claimed.token == token else { return .waiting }
    return .elected(claimed, token: exchange(&token, with: FencedWriter.makeToken()))
  }

  /// A lease with this coordinator's own address belongs to a process that has died.
  private func note(_ head: JournalHead) { active = head.isLeased && head.address != address ? head.address : nil }
}
