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
package final class MemberCredentials: @unchecked Sendable {
  private static let reloadInterval: Duration = .seconds(86_400)

  private let files: CredentialFiles
  private let loop: EventLoop
  private let log: Log
  package let requestBuilder: MemberRequestBuilder
  private let authenticator: RequestAuthenticator?
  private var loaded: LoadedCredentials
  private weak var server: HTTPServer?
  private var isReloading = false
  /// Whether a reload was requested during another one, and must run after it.
  private var isReloadPending = false
  /// The cluster membership; nil until the member has started.
  private weak var membership: Membership?
  /// The known coordinators. If this member is a node, their certificates grant the `operate` role.
  private let coordinators: Coordinators
  private var timer: LoopTimer?

  init(_ files: CredentialFiles, _ loaded: LoadedCredentials, role: MemberRole, on loop: EventLoop, log: Log) {
    self.files = files
    self.loaded = loaded
    self.loop = loop
    self.log = log
    requestBuilder = MemberRequestBuilder(tlsCredentials: loaded.tlsCredentials)
    let coordinators = Coordinators()
    self.coordinators = coordinators
    // The closure below maps a client certificate to an access role. A node grants `operate` to coordinators and `read`
    // to other members. A coordinator with tokens grants only `read`. A coordinator without tokens grants `operate`,
    // because certificates are then its only means of authentication.
    let hasMutualTLS = loaded.tlsCredentials != nil
    let hasTokens = loaded.tokens != nil
    authenticator =
      !hasMutualTLS && !hasTokens
      ? nil
      : RequestAuthenticator(tokens: loaded.tokens ?? TokenList(), log: log) { names in
        guard hasMutualTLS else { return nil }
        return (role == .coordinator ? !hasTokens : coordinators.names.contains(where: names.covers)) ? .operate : .read
      }
    for path in files.secrets { SecretFile.warnIfWorldAccessible(path, log: log) }
  }

  /// Whether the API requires a token or a client certificate.
  package var requiresAuthentication: Bool { authenticator != nil }
  var usesTLS: Bool { loaded.tls != nil }

  /// Returns the URL at which clients reach this member, given its `name` and its HTTP address. With TLS, clients
  /// verify the URL's host against the certificate, so `name` is used as the host if the certificate does not list the
  /// address's host.
  package func url(of name: String, at authority: Authority) -> String {
    guard usesTLS else { return "http://\(authority)" }
    let host = loaded.hosts.contains(authority.host) ? authority.host : name
    return "https://\(Authority(host: host, port: authority.port))"
  }

  /// Enables TLS and authentication on `server`. Must be called before it accepts its first connection.
  package func secure(_ server: HTTPServer) {
    self.server = server
    server.security = ServerSecurity(tls: loaded.tls, hosts: loaded.hosts, authenticator: authenticator)
    monitorExpiry()
  }

  /// Starts publishing the expiry times of this member's certificates in its gossip metadata.
  func attach(to membership: Membership) {
    self.membership = membership
    membership.updateMeta { $0.expiries = loaded.expiries }
  }

  func recordIfCoordinator(_ member: ClusterMember) {
    if member.meta.role == .coordinator { coordinators.names.insert(member.name) }
  }

  /// Reloads the credential files. Existing connections are unaffected, unless their token has been removed.
  func reload() {
    isReloadPending = isReloading
    guard !isReloading, !files.isEmpty else { return }
    isReloading = true
    loop.spawn { [self] in
      let result: Result<LoadedCredentials, UsageError>
      do throws(LoopError) {
        result = try await BlockingCall.run("locks", on: loop) { [files] in
          Result { () throws(UsageError) in try LoadedCredentials(reading: files) }
        }
      } catch { result = .failure(UsageError("\(error)")) }
      isReloading = false
      apply(result)
      if isReloadPending { reload() }
    }
  }

  private func apply(_ result: Result<LoadedCredentials, UsageError>) {
    switch result {
    case .failure(let error):
      log.error("locks_unchanged", ["cause": error.text, "effect": "the previous credentials stay in use"])
    case .success(let new) where new.hasExpired(at: WallClock.now) && !loaded.hasExpired(at: WallClock.now):
      apply(.failure(UsageError("the certificate has expired, or this machine's clock is wrong")))
    case .success(let new):
      if let name = membership?.name, let names = new.names, new.tlsCredentials != nil, !names.covers(name) {
        let cause = "the certificate is for \(names.text) now, but this member is named \(name)"
        return apply(.failure(UsageError(cause)))
      }
      loaded = new
      membership?.updateMeta { $0.expiries = new.expiries }
      requestBuilder.tlsCredentials = new.tlsCredentials
      authenticator?.tokens = new.tokens ?? TokenList()
      server?.security = ServerSecurity(tls: new.tls, hosts: new.hosts, authenticator: authenticator)
      log.info("locks_read", ["tokens": "\(new.tokens?.count ?? 0)", "certificate_for": new.names?.text ?? "none"])
      monitorExpiry()
    }
  }

  /// Logs a warning for each certificate that expires soon, and schedules the next daily reload.
  private func monitorExpiry() {
    timer?.cancel()
    guard loaded.tls != nil else { return }
    let now = WallClock.now
    for expiry in loaded.expiries where expiry.expiresSoon(at: now) {
      log.warning(
        "certificate_ends",
        ["in_days": "\(expiry.daysLeft(at: now))", "certificate": expiry.kind.rawValue, "way_out": expiry.kind.remedy])
    }
    timer = loop.schedule(after: Self.reloadInterval) { [weak self] in self?.reload() }
  }
}

/// The names of the coordinators learned through gossip. Guarded by: the loop's thread.
private final class Coordinators: @unchecked Sendable {
  var names: Set<String> = []
}
