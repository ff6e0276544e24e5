package import Flags
package import Gossip
import HTTP
import Net

/// Declares and parses the command-line flags that both kinds of cluster member share: nodes, which run tasks (such as
/// fetching a URL), and coordinators, which distribute tasks to nodes.
///
///     let flags = try FlagScanner(ClusterFlags.declarations(for: .node) + ownFlags).scan(arguments)
///     let options = try ClusterFlags.options(from: flags, role: .node)
package enum ClusterFlags {
  /// The maximum length of a member name in bytes. Names appear in URLs, logs and metric labels.
  private static let maxNameBytes = 128
  /// The maximum length in bytes of the gossip label, which separates clusters. Each gossip packet carries the label
  /// and encodes its length in one byte.
  private static let maxLabelBytes = 255

  package static func declarations(for role: MemberRole) -> [Flag] {
    let defaults = ClusterOptions(role: role)
    return [
      Flag("name", .value("NAME"), "the member's name (default: host name and gossip port)"),
      Flag("http", .value("HOST:PORT"), "HTTP API listen address (default \(defaults.http))"),
      Flag("gossip", .value("HOST:PORT"), "gossip listen address, UDP and TCP (default \(defaults.membership.gossip))"),
      Flag("advertise", .value("HOST[:PORT]"), "host and gossip port for other members (default: the bound ones)"),
      Flag("advertise-http", .value("HOST[:PORT]"), "HTTP address for other members, such as a mapped port"),
      Flag("join", .list("HOST:PORT"), "seed members to join; a host name expands to all its addresses"),
      Flag("profile", .value("lan|wan|local"), "gossip timing profile (default lan)"),
      Flag("gossip-key-file", .value("FILE"), "base64 keys, one per line: the first encrypts, all decrypt"),
      Flag("gossip-label", .value("LABEL"), "isolates clusters: gossip with another label is ignored"),
      Flag("gossip-compression", .boolean, "compress outgoing gossip; all members accept both forms"),
      Flag("allow-host", .list("NAME"), "extra Host name that browsers may use, such as a proxy's"),
      Flag("secure", .value("DIR"), "enable mTLS and tokens with a directory from `ignareo certs issue`"),
      Flag("tls-cert", .value("FILE"), "TLS certificate chain (PEM)"),
      Flag("tls-key", .value("FILE"), "the certificate's private key"),
      Flag("tls-client-ca", .value("FILE"), "CA bundle for verifying peer certificates (mTLS)"),
      Flag("token-file", .value("FILE"), "accepted API tokens, as written by `ignareo token new`"),
      Flag("allow-target", .list("ADDRESS|HOST"), "always allow tasks to reach: 10.0.0.0/8, *.example.com"),
      Flag("deny-target", .list("ADDRESS|HOST"), "targets that tasks may not reach; * matches all"),
      Flag("log-level", .value("LEVEL"), "debug, info, warning or error (default info)"),
      Flag("log-format", .value("text|json"), "format of the log on standard error (default text)"),
      Flag("memory", .value("SIZE"), "memory budget (default: half of the host's or container's)"),
      Flag("drain-timeout", .value("SECONDS"), "grace period for running tasks on SIGTERM (default 30)"),
      Flag(
        "grace", .value("SECONDS"),
        role == .node
          ? "how long tasks keep running without their coordinator (default 60)"
          : "how long non-repeatable tasks wait for an unreachable node (default 60)"),
    ]
  }

  package static func options(
    from flags: ScannedFlags, role: MemberRole
  ) throws(UsageError) -> ClusterOptions {
    var options = ClusterOptions(role: role)
    options.membership.name = try name(flags)
    options.http = try flags.listeningAuthority("http") ?? options.http
    options.membership.gossip = try flags.listeningAuthority("gossip") ?? options.membership.gossip
    if let gossip = try advertiseAddress("advertise", flags) {
      options.membership.advertise = gossip.host
      options.membership.advertisedPort = gossip.port == 0 ? nil : gossip.port
    }
    options.membership.advertisedHTTP = try advertiseAddress("advertise-http", flags)
    options.membership.join = try flags.remoteAuthorities("join")
    options.membership.profile = try flags.choice("profile", of: GossipProfile.self) ?? options.membership.profile
    if let path = flags.text("gossip-key-file") {
      guard !path.isEmpty else { throw flags.error("gossip-key-file", "needs a file") }
      options.membership.gossipKeyFile = path
    }
    options.membership.gossipLabel = try label(flags)
    options.membership.compressesGossip = flags.has("gossip-compression")
    options.allowedHosts = try allowedHosts(flags)
    try parseCredentials(&options, flags, role)
    options.targets = try targets(flags)
    // A member that authenticates its clients also guards against SSRF: its tasks may not connect to local or
    // cluster-internal addresses.
    options.targets.deniesLocalTargets = options.credentials.tokens != nil || options.credentials.caBundle != nil
    options.membership.isSecured =
      options.targets.deniesLocalTargets && options.credentials.certificate != nil
      && options.membership.gossipKeyFile != nil
    options.logLevel = try flags.choice("log-level", of: ClusterOptions.LogLevel.self) ?? options.logLevel
    options.logFormat = try flags.choice("log-format", of: ClusterOptions.LogFormat.self) ?? options.logFormat
    options.memory = try flags.bytes("memory") ?? options.memory
    options.drainTimeout = try flags.seconds("drain-timeout") ?? options.drainTimeout
    options.grace = try flags.seconds("grace") ?? options.grace
    return options
  }

  private static func name(_ flags: ScannedFlags) throws(UsageError) -> String? {
    guard let name = flags.text("name") else { return nil }
    guard !name.isEmpty, name.utf8.count <= maxNameBytes else {
      throw flags.error("name", "a name has 1 to \(maxNameBytes) bytes")
    }
    guard name.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7f && $0 != UInt8(ascii: "/") }) else {
      throw flags.error("name", "a name cannot contain a space, control character or '/'")
    }
    return name
  }

  private static func label(_ flags: ScannedFlags) throws(UsageError) -> String {
    guard let label = flags.text("gossip-label") else { return "" }
    guard 1...maxLabelBytes ~= label.utf8.count else {
      throw flags.error("gossip-label", "a label has 1 to \(maxLabelBytes) bytes")
    }
    return label
  }

  private static func parseCredentials(
    _ options: inout ClusterOptions, _ flags: ScannedFlags, _ role: MemberRole
  ) throws(UsageError) {
    if let directory = flags.text("secure") {
      options.credentials = try CredentialFiles(secure: directory)
      options.membership.keepsKeyHistory = true
      options.membership.gossipKeyFile =
        options.membership.gossipKeyFile ?? "\(directory)/\(CredentialFileName.gossipKey)"
    }
    options.credentials.certificate = flags.text("tls-cert") ?? options.credentials.certificate
    options.credentials.key = flags.text("tls-key") ?? options.credentials.key
    options.credentials.caBundle = flags.text("tls-client-ca") ?? options.credentials.caBundle
    options.credentials.tokens = flags.text("token-file") ?? options.credentials.tokens
    let credentials = options.credentials
    guard (credentials.certificate == nil) == (credentials.key == nil) else {
      throw flags.error(
        credentials.key == nil ? "tls-cert" : "tls-key", "--tls-cert and --tls-key must be used together")
    }
    if credentials.caBundle != nil, credentials.certificate == nil {
      throw flags.error("tls-client-ca", "needs --tls-cert and --tls-key, too")
    }
    // A coordinator authenticates to nodes with its client certificate. A node that has credentials but no CA bundle
    // could not verify that certificate, so this configuration is an error.
    guard role == .node, !credentials.isEmpty, credentials.caBundle == nil else { return }
    throw flags.error(
      credentials.tokens == nil ? "tls-cert" : "token-file",
      "a secured node needs --tls-cert, --tls-key and --tls-client-ca to authenticate its coordinator; --secure DIR "
        + "sets all three")
  }

  /// Parses `--allow-target` and `--deny-target`, which restrict the destinations of the requests that tasks make.
  private static func targets(_ flags: ScannedFlags) throws(UsageError) -> TargetRules {
    func patterns(_ name: String) throws(UsageError) -> [TargetRules.Pattern] {
      var all: [TargetRules.Pattern] = []
      for text in flags.values(name) {
        guard let patterns = TargetRules.Pattern.parse(text) else {
          throw flags.error(
            name,
            "'\(text)' is neither an address (10.0.0.7, 10.0.0.0/8, ::1) nor a host (shop.example, *.example.com, *)")
        }
        all += patterns
      }
      return all
    }
    var rules = TargetRules()
    rules.allowed = try patterns("allow-target")
    rules.denied = try patterns("deny-target")
    return rules
  }

  private static func allowedHosts(_ flags: ScannedFlags) throws(UsageError) -> [String] {
    for name in flags.values("allow-host") {
      guard Authority(name, defaultPort: 0)?.port == 0 else {
        throw flags.error("allow-host", "'\(name)' is not a host name (without a port)")
      }
    }
    return flags.values("allow-host")
  }

  /// Parses an advertised `HOST[:PORT]`. The port is 0 if the flag omits it.
  private static func advertiseAddress(_ flag: String, _ flags: ScannedFlags) throws(UsageError) -> Authority? {
    guard let text = flags.text(flag) else { return nil }
    // If there is no port, the host may be written with or without brackets, even if it is an IPv6 address.
    let bare = text.hasPrefix("[") && text.hasSuffix("]") ? String(text.dropFirst().dropLast()) : text
    guard let authority = Authority(bare, defaultPort: 0) ?? Authority("[\(bare)]", defaultPort: 0) else {
      throw flags.error(flag, "'\(text)' is not a valid HOST or HOST:PORT")
    }
    if ["0.0.0.0", "::"].contains(authority.host) {
      throw flags.error(
        flag, "other members cannot connect to \(authority.host); use this machine's own address or name")
    }
    return authority
  }
}
