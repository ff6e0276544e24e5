import Clockwork
import Flags
package import Gossip
package import HTTP
import Loop
package import Net
import TLS

/// The credentials of a running cluster member, which is a node (runs tasks) or a coordinator (sends tasks to nodes).
/// This class applies them to the member's HTTP server (TLS and authentication) and to its requests to other members.
/// The credential files are reloaded on SIGHUP, and also once a day if TLS is in use.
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
  /// Whether `reload` was called while a reload was in progress, so that another must follow.
  private var isReloadPending = false
  /// The cluster membership; nil until the member has started.
  private weak var membership: Membership?
  /// The known coordinators. A node grants the `operate` access role (full API access, whereas `read` is read-only) to
  /// a client with a coordinator's certificate.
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
    // The closure below maps the names in a client certificate to an access role. If this member is a node, a
    // coordinator's certificate gets `operate`, and any other certificate gets `read`. If this member is a coordinator
    // with API tokens, every certificate gets `read`. If it is a coordinator without tokens, every certificate gets
    // `operate`, because certificates are then the only means of authentication.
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
  private var usesTLS: Bool { loaded.tls != nil }

  /// Returns the URL at which clients reach this member, given its `name` and its HTTP address `authority`. With TLS,
  /// clients verify the URL's host against the certificate. So if the certificate does not list `authority.host`, the
  /// URL has `name` as its host.
  package func url(of name: String, at authority: Authority) -> String {
    guard usesTLS else { return "http://\(authority)" }
    let host = loaded.hosts.contains(authority.host) ? authority.host : name
    return "https://\(Authority(host: host, port: authority.port))"
  }

  /// Enables TLS and authentication on `server`, as far as they are configured. Must be called before the server
  /// accepts its first connection.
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

  /// Reloads the credential files in the background. Existing connections are unaffected, unless the token that they
  /// authenticate with has been removed. If the reload fails, the previous credentials stay in use.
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

  /// Logs a warning for each certificate that expires soon, and schedules the next daily reload. Does neither without
  /// TLS.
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
