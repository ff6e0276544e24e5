package import Flags
package import Gossip
import HTTP
package import Net

extension AnyFlag {
  package static let allowTarget = Flag(
    "allow-target", .list("ADDRESS|HOST", parse: ClusterFlags.patterns),
    "always allow tasks to reach: 10.0.0.0/8, *.example.com", group: .resources, env: .read)
  package static let denyTarget = Flag(
    "deny-target", .list("ADDRESS|HOST", parse: ClusterFlags.patterns),
    "targets that tasks may not reach; * matches all", group: .resources, env: .read)
  package static let memory = Flag(
    "memory", .size, "memory budget (default: half of the host's or container's)", group: .resources, env: .read)
}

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
  /// A seed is usually a coordinator.
  private static let seedPort = MemberPort.gossip.defaultAddress(for: .coordinator).port
  /// Port 0 lets the kernel pick a free port.
  private static let listenAddress = FlagParser.value(
    "HOST:PORT", expecting: "HOST:PORT, such as 127.0.0.1:7946, [::1]:7946 or 0.0.0.0:0"
  ) { Authority($0) }

  package static func declarations(for role: MemberRole) -> [AnyFlag] {
    func defaultText(_ port: MemberPort) -> String {
      "default \(port.defaultAddress(for: role))" + (role == .node ? ", or the address that reaches --join" : "")
    }
    return [
      Flag("name", .value("NAME"), "the member's name (default: host name and gossip port)", env: .read),
      Flag("http", .value("HOST:PORT"), "HTTP API listen address (\(defaultText(.http)))", env: .read),
      Flag("gossip", .value("HOST:PORT"), "gossip listen address, UDP and TCP (\(defaultText(.gossip)))", env: .read),
      Flag(
        "advertise", .value("HOST[:PORT]"), "host and gossip port for other members (default: the bound ones)",
        env: .read),
      Flag(
        "advertise-http", .value("HOST[:PORT]"), "HTTP address for other members, such as a mapped port", env: .read),
      Flag(
        "join", .list("HOST[:PORT]"), "seed members (default port \(seedPort)); a name expands to all its addresses",
        env: .read),
      Flag("profile", .value("lan|wan|local"), "gossip timing profile (default lan)", env: .read),
      Flag("gossip-key-file", .value("FILE"), "base64 keys, one per line: the first encrypts, all decrypt", env: .read),
      Flag("gossip-label", .value("LABEL"), "isolates clusters: gossip with another label is ignored", env: .read),
      Flag("gossip-compression", .boolean, "compress outgoing gossip; all members accept both forms", env: .read),
      Flag("allow-host", .list("NAME"), "extra Host name that browsers may use, such as a proxy's", env: .read),
      Flag("secure", .value("DIR"), "enable mTLS and tokens with a directory from `ignareo certs issue`", env: .read),
      Flag("insecure", .boolean, "allow listening beyond loopback without credentials", env: .read),
      Flag("tls-cert", .value("FILE"), "TLS certificate chain (PEM)", env: .read),
      Flag("tls-key", .value("FILE"), "the certificate's private key", env: .read),
      Flag("tls-client-ca", .value("FILE"), "CA bundle for verifying peer certificates (mTLS)", env: .read),
      Flag("token-file", .value("FILE"), "accepted API tokens, as written by `ignareo token new`", env: .read),
      .allowTarget, .denyTarget,
      Flag("log-level", .value("LEVEL"), "debug, info, warning or error (default info)", env: .read),
      Flag("log-format", .value("text|json"), "format of the log on standard error (default text)", env: .read),
      .memory,
      Flag(
        "drain-timeout", .value("SECONDS"),
        role == .node
          ? "time for all tasks on SIGTERM (default: 30, but non-restartable ones finish)"
          : "time for running batches on SIGTERM (default 30)", env: .read),
      Flag(
        "grace", .value("SECONDS"),
        role == .node
          ? "how long tasks keep running without their coordinator (default 60)"
          : "how long non-repeatable tasks wait for an unreachable node (default 60)", env: .read),
    ]
  }

  package static func options(from flags: ScannedFlags, role: MemberRole) throws(UsageError) -> ClusterOptions {
    var options = ClusterOptions()
    options.membership.name = try flags["name", .value("NAME", parse: checked(name:))]
    options.http = try flags["http", listenAddress]
    options.gossip = try flags["gossip", listenAddress]
    options.isInsecure = flags.has("insecure")
    if let gossip = try flags["advertise", advertiseAddress] {
      options.membership.advertise = gossip.host
      options.membership.advertisedPort = gossip.port == 0 ? nil : gossip.port
    }
    options.membership.advertisedHTTP = try flags["advertise-http", advertiseAddress]
    options.membership.join = try flags["join", .list("HOST[:PORT]") { try $0.map(seed) }]
    options.membership.profile = try flags["profile", .choice(of: GossipProfile.self)] ?? options.membership.profile
    if let path = flags.text("gossip-key-file") {
      guard !path.isEmpty else { throw flags.error("gossip-key-file", "needs a file") }
      options.membership.gossipKeyFile = path
    }
    options.membership.gossipLabel = try flags["gossip-label", .value("LABEL", parse: checked(label:))] ?? ""
    options.membership.compressesGossip = flags.has("gossip-compression")
    options.allowedHosts = try flags["allow-host", .list("NAME") { try $0.map(checked(host:)) }]
    try parseCredentials(&options, flags, role)
    try readResources(flags, into: &options)
    // A member that authenticates its clients also guards against SSRF: its tasks may not connect to local or
    // cluster-internal addresses.
    options.targets.deniesLocalTargets = options.credentials.authenticatesClients
    options.logLevel = try flags["log-level", .choice(of: ClusterOptions.LogLevel.self)] ?? options.logLevel
    options.logFormat = try flags["log-format", .choice(of: ClusterOptions.LogFormat.self)] ?? options.logFormat
    options.drainTimeout = try flags["drain-timeout", .seconds]
    options.grace = try flags["grace", .seconds] ?? options.grace
    return options
  }

  private static func checked(name: String) throws -> String {
    guard 1...maxNameBytes ~= name.utf8.count else { throw UsageError("a name has 1 to \(maxNameBytes) bytes") }
    if name.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7f && $0 != UInt8(ascii: "/") }) { return name }
    throw UsageError("a name cannot contain a space, control character or '/'")
  }

  private static func checked(label: String) throws -> String {
    guard 1...maxLabelBytes ~= label.utf8.count else { throw UsageError("a label has 1 to \(maxLabelBytes) bytes") }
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

  /// Reads the flags that an embedded node has too: the memory budget, and where its tasks may send requests.
  package static func readResources(_ flags: ScannedFlags, into options: inout ClusterOptions) throws(UsageError) {
    options.targets.allowed = try flags[.allowTarget]
    options.targets.denied = try flags[.denyTarget]
    options.memory = try flags[.memory] ?? options.memory
  }

  fileprivate static func patterns(_ texts: [String]) throws -> [TargetRules.Pattern] {
    try texts.flatMap { text in
      if let patterns = TargetRules.Pattern.parse(text) { return patterns }
      throw UsageError(
        "'\(text)' is neither an address (10.0.0.7, 10.0.0.0/8, ::1) nor a host (shop.example, *.example.com, *)")
    }
  }

  private static func seed(_ text: String) throws -> Authority {
    if let authority = Authority(text, defaultPort: seedPort), authority.port != 0 { return authority }
    throw UsageError("'\(text)' is not HOST or HOST:PORT, such as host-1, 10.0.0.2:7947 or [fd00::1]")
  }

  private static func checked(host: String) throws -> String {
    if Authority(host, defaultPort: 0)?.port == 0 { return host }
    throw UsageError("'\(host)' is not a host name (without a port)")
  }

  /// Parses an advertised `HOST[:PORT]`. The port is 0 if the text omits it.
  private static let advertiseAddress = FlagParser<Authority?>.value("HOST[:PORT]") { text in
    // If there is no port, the host may be written with or without brackets, even if it is an IPv6 address.
    let bare = text.hasPrefix("[") && text.hasSuffix("]") ? String(text.dropFirst().dropLast()) : text
    guard let authority = Authority(bare, defaultPort: 0) ?? Authority("[\(bare)]", defaultPort: 0) else {
      throw UsageError("'\(text)' is not a valid HOST or HOST:PORT")
    }
    guard ["0.0.0.0", "::"].contains(authority.host) else { return authority }
    throw UsageError("other members cannot connect to \(authority.host); use this machine's own address or name")
  }
}
