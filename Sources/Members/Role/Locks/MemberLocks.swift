import Clockwork
import Flags
package import Gossip
package import HTTP
import Loop
package import Net
import TLS

/// How a member is locked, while it runs: its server's lock, its calls to other members, and both anew when the files
/// have changed.
///
/// Guarded by: the loop's thread.
package final class MemberLocks: @unchecked Sendable {
  private static let look: Duration = .seconds(86_400)

  private let files: LockFiles
  private let loop: EventLoop
  private let log: Log
  package let calls: MemberCalls
  private let door: Doorkeeper?
  private var contents: LockContents
  private weak var server: HTTPServer?
  private var isReading = false
  private var mustReadAgain = false
  /// Nil until the member has started.
  private weak var membership: Membership?
  /// Those whose orders a node takes.
  private let coordinators: Coordinators
  private var timer: LoopTimer?

  init(_ files: LockFiles, _ contents: LockContents, role: MemberRole, on loop: EventLoop, log: Log) {
    (self.files, self.contents, self.loop, self.log) = (files, contents, loop, log)
    calls = MemberCalls(proof: contents.proof)
    let coordinators = Coordinators()
    self.coordinators = coordinators
    // Nodes take all that a coordinator orders; others are owed nothing but what they may see. Where certificates are
    // a coordinator's only lock, they open everything.
    let (hasProof, hasTokens) = (contents.proof != nil, contents.tokens != nil)
    door =
      !hasProof && !hasTokens
      ? nil
      : Doorkeeper(tokens: contents.tokens ?? TokenList(), log: log) { names in
        guard hasProof else { return nil }
        return (role == .coordinator ? !hasTokens : coordinators.names.contains(where: names.cover)) ? .operate : .read
      }
    for path in files.secrets { SecretFile.check(path, log: log) }
  }

  /// Whether somebody without a token or a certificate gets nothing.
  package var isLocked: Bool { door != nil }
  var speaksTLS: Bool { contents.tls != nil }

  /// The URL under which clients reach this member. With TLS its host must be one that the certificate names.
  package func url(of name: String, at authority: Authority) -> String {
    guard speaksTLS else { return "http://\(authority)" }
    let host = contents.hosts.contains(authority.host) ? authority.host : name
    return "https://\(Authority(host: host, port: authority.port))"
  }

  /// From before its first connection on.
  package func close(_ server: HTTPServer) {
    self.server = server
    server.lock = ServerLock(tls: contents.tls, hosts: contents.hosts, door: door)
    watchEnd()
  }

  /// From now on, gossip carries the expiry times of this member's certificates.
  func attach(to membership: Membership) {
    self.membership = membership
    membership.updateMeta { $0.expiries = contents.expiries }
  }

  func note(_ member: ClusterMember) {
    if member.meta.role == .coordinator { coordinators.names.insert(member.name) }
  }

  /// Connections that are there go on as they are, but for those of tokens that are gone.
  func readAgain() {
    mustReadAgain = isReading
    guard !isReading, !files.isEmpty else { return }
    isReading = true
    loop.spawn { [self] in
      let result: Result<LockContents, UsageError>
      do throws(LoopError) {
        result = try await BlockingCall.run("locks", on: loop) { [files] in
          Result { () throws(UsageError) in try LockContents(reading: files) }
        }
      } catch { result = .failure(UsageError("\(error)")) }
      isReading = false
      take(result)
      if mustReadAgain { readAgain() }
    }
  }

  private func take(_ result: Result<LockContents, UsageError>) {
    switch result {
    case .failure(let error):
      log.error("locks_unchanged", ["cause": error.text, "effect": "the previous credentials stay in use"])
    case .success(let new) where new.hasExpired(at: WallClock.now) && !contents.hasExpired(at: WallClock.now):
      take(.failure(UsageError("the certificate has expired, or this machine's clock is wrong")))
    case .success(let new):
      if let name = membership?.name, let names = new.names, new.proof != nil, !names.cover(name) {
        let cause = "the certificate is for \(names.text) now, but this member is named \(name)"
        return take(.failure(UsageError(cause)))
      }
      contents = new
      membership?.updateMeta { $0.expiries = new.expiries }
      calls.proof = new.proof
      door?.tokens = new.tokens ?? TokenList()
      server?.lock = ServerLock(tls: new.tls, hosts: new.hosts, door: door)
      log.info("locks_read", ["tokens": "\(new.tokens?.count ?? 0)", "certificate_for": new.names?.text ?? "none"])
      watchEnd()
    }
  }

  private func watchEnd() {
    timer?.cancel()
    guard contents.tls != nil else { return }
    let now = WallClock.now
    for expiry in contents.expiries where expiry.isNear(at: now) {
      log.warning(
        "certificate_ends",
        ["in_days": "\(expiry.daysLeft(at: now))", "certificate": expiry.kind.rawValue, "way_out": expiry.kind.remedy])
    }
    timer = loop.schedule(after: Self.look) { [weak self] in self?.readAgain() }
  }
}

/// The coordinators' names, as gossip tells them. Guarded by: the loop's thread.
private final class Coordinators: @unchecked Sendable {
  var names: Set<String> = []
}
