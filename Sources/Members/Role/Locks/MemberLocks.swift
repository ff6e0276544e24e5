import Clockwork
import Flags
package import Gossip
package import HTTP
import Loop
package import Net
import TLS

/// The credentials of a running member. Applies them to its HTTP server (TLS and authentication) and to its requests to
/// other members, and reloads them from their files on SIGHUP and, with TLS, once a day.
///
/// Guarded by: the loop's thread.
package final class MemberLocks: @unchecked Sendable {
  private static let look: Duration = .seconds(86_400)

  private let files: LockFiles
  private let loop: EventLoop
  private let log: Log
  package let calls: MemberRequestBuilder
  private let door: Doorkeeper?
  private var contents: LockContents
  private weak var server: HTTPServer?
  private var isReading = false
  private var mustReadAgain = false
  /// The cluster membership; nil until the member has started.
  private weak var membership: Membership?
  /// The known coordinators, whose certificates grant the operate role on a node.
  private let coordinators: Coordinators
  private var timer: LoopTimer?

  init(_ files: LockFiles, _ contents: LockContents, role: MemberRole, on loop: EventLoop, log: Log) {
    (self.files, self.contents, self.loop, self.log) = (files, contents, loop, log)
    calls = MemberRequestBuilder(tlsCredentials: contents.proof)
    let coordinators = Coordinators()
    self.coordinators = coordinators
    // Map client certificates to access roles. A node grants operate to coordinators and read to other members. A
    // coordinator grants read, or operate if it has no tokens and certificates are its only authentication.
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

  /// Whether the API requires a token or a client certificate.
  package var isLocked: Bool { door != nil }
  var speaksTLS: Bool { contents.tls != nil }

  /// Returns the URL at which clients reach this member. With TLS, its host must be one that the certificate names.
  package func url(of name: String, at authority: Authority) -> String {
    guard speaksTLS else { return "http://\(authority)" }
    let host = contents.hosts.contains(authority.host) ? authority.host : name
    return "https://\(Authority(host: host, port: authority.port))"
  }

  /// Enables TLS and authentication on `server`. Must be called before it accepts its first connection.
  package func close(_ server: HTTPServer) {
    self.server = server
    server.lock = ServerLock(tls: contents.tls, hosts: contents.hosts, door: door)
    watchEnd()
  }

  /// Starts publishing the expiry times of this member's certificates in its gossip metadata.
  func attach(to membership: Membership) {
    self.membership = membership
    membership.updateMeta { $0.expiries = contents.expiries }
  }

  func note(_ member: ClusterMember) {
    if member.meta.role == .coordinator { coordinators.names.insert(member.name) }
  }

  /// Reloads the credential files. Existing connections are unaffected, unless their token has been removed.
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
      calls.tlsCredentials = new.proof
      door?.tokens = new.tokens ?? TokenList()
      server?.lock = ServerLock(tls: new.tls, hosts: new.hosts, door: door)
      log.info("locks_read", ["tokens": "\(new.tokens?.count ?? 0)", "certificate_for": new.names?.text ?? "none"])
      watchEnd()
    }
  }

  /// Logs a warning for each certificate that expires soon, and schedules the next daily reload.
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

/// The names of the coordinators learned through gossip. Guarded by: the loop's thread.
private final class Coordinators: @unchecked Sendable {
  var names: Set<String> = []
}
