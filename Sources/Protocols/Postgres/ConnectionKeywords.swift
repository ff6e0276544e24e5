import HTTP

/// The parameters of a connection URL, percent-decoded and keyed by libpq's keywords. The query string overrides the
/// rest of the URL, and the URL overrides the environment.
struct ConnectionKeywords {
  static let encodingAdvice = "percent-encode any of @ / ? & % in the user name and password"

  /// The supported keywords, each with its environment variable.
  static let variables = [
    "host": "PGHOST", "port": "PGPORT", "user": "PGUSER", "password": "PGPASSWORD", "dbname": "PGDATABASE",
    "sslmode": "PGSSLMODE", "sslrootcert": "PGSSLROOTCERT", "channel_binding": "PGCHANNELBINDING",
    "connect_timeout": "PGCONNECT_TIMEOUT", "application_name": "PGAPPNAME", "target_session_attrs": nil,
    "options": "PGOPTIONS", "passfile": "PGPASSFILE", "sslcrl": "PGSSLCRL",
  ]

  /// The libpq keywords that are not supported, each with its environment variable. Such a keyword in a URL is an
  /// error. Its environment variable is only ignored, because it may be intended for other programs.
  static let unsupported = [
    "hostaddr": "PGHOSTADDR", "service": "PGSERVICE", "servicefile": "PGSERVICEFILE", "require_auth": "PGREQUIREAUTH",
    "requirepeer": "PGREQUIREPEER", "requiressl": "PGREQUIRESSL", "sslcert": "PGSSLCERT", "sslkey": "PGSSLKEY",
    "sslcertmode": "PGSSLCERTMODE", "sslcrldir": "PGSSLCRLDIR", "sslsni": "PGSSLSNI",
    "sslcompression": "PGSSLCOMPRESSION", "sslnegotiation": "PGSSLNEGOTIATION",
    "ssl_min_protocol_version": "PGSSLMINPROTOCOLVERSION", "ssl_max_protocol_version": "PGSSLMAXPROTOCOLVERSION",
    "min_protocol_version": "PGMINPROTOCOLVERSION", "max_protocol_version": "PGMAXPROTOCOLVERSION",
    "gssencmode": "PGGSSENCMODE", "gsslib": "PGGSSLIB", "gssdelegation": "PGGSSDELEGATION",
    "krbsrvname": "PGKRBSRVNAME",
    "client_encoding": "PGCLIENTENCODING", "load_balance_hosts": "PGLOADBALANCEHOSTS", "sslpassword": nil,
    "keepalives": nil, "keepalives_idle": nil, "keepalives_interval": nil, "keepalives_count": nil,
    "tcp_user_timeout": nil, "fallback_application_name": nil, "replication": nil,
  ]

  /// The values of unsupported keywords that ask for what this client does anyway, in lower case.
  private static let impliedValues = [
    "gssencmode": ["disable"], "sslsni": ["1"], "client_encoding": ["utf8", "utf-8", "unicode"],
  ]

  /// The environment variables that libpq reads but this client does not.
  static let ignoredVariables = (unsupported.values.compactMap(\.self) + ["PGTARGETSESSIONATTRS"]).sorted()

  /// Returns those of `ignoredVariables` that would change what libpq does.
  static func ignoredVariables(in environment: [String: String]) -> [String] {
    ignoredVariables.filter { variable in
      guard let value = environment[variable], !value.isEmpty else { return false }
      return !unsupported.contains { $0.value == variable && isImplied($0.key, value) }
    }
  }

  private static func isImplied(_ keyword: String, _ value: String) -> Bool {
    impliedValues[keyword]?.contains(value.lowercased()) == true
  }

  private var values: [String: [UInt8]] = [:]

  /// The value for `keyword`, or nil if it is missing or empty.
  subscript(keyword: String) -> String? { values[keyword].map { String(decoding: $0, as: UTF8.self) } }

  func bytes(_ keyword: String) -> [UInt8] { values[keyword] ?? [] }

  init(url: String, environment: [String: String]) throws(PostgresURL.Invalid) {
    guard let scheme = ["postgres://", "postgresql://"].first(where: { url.utf8.starts(with: $0.utf8) }) else {
      throw PostgresURL.Invalid(text: "a PostgreSQL URL starts with postgres:// or postgresql://")
    }
    for (keyword, variable) in Self.variables {
      if let variable, let value = environment[variable], !value.isEmpty { values[keyword] = Array(value.utf8) }
    }
    var rest = Array(url.utf8).dropFirst(scheme.utf8.count)
    if let at = Self.cut(rest, at: "/").before.firstIndex(of: UInt8(ascii: "@")) {
      let (user, password) = Self.cut(rest[..<at], at: ":")
      try set("user", user)
      try set("password", password)
      rest = rest[(at + 1)...]
    }
    let (location, query) = Self.cut(rest, at: "?")
    let (authority, database) = Self.cut(location, at: "/")
    // An unescaped `/` or `@` in the password leaves an `@` in `location`. Reject such a URL. If it were accepted,
    // parts of the password would be parsed as the host and database, and would appear in logs.
    guard !location.contains(UInt8(ascii: "@")) else {
      throw PostgresURL.Invalid(text: "the URL has a stray @; \(Self.encodingAdvice)")
    }
    try setHosts(authority)
    try set("dbname", database)
    for pair in query.split(separator: UInt8(ascii: "&")) {
      let (name, value) = Self.cut(pair, at: "=")
      let keyword = String(decoding: name, as: UTF8.self)
      let text = String(decoding: PercentEncoding.decoded(value, plusIsSpace: false), as: UTF8.self)
      if Self.isImplied(keyword, text) { continue }
      // libpq reads JDBC's `ssl=true` as `sslmode=require`. Here it never lowers a mode that verifies the server.
      if keyword == "ssl", text == "true" {
        if self["sslmode"]?.hasPrefix("verify-") != true { values["sslmode"] = Array("require".utf8) }
        continue
      }
      guard Self.variables.keys.contains(keyword), name.count < pair.count else {
        let supported = Self.variables.keys.sorted().joined(separator: ", ")
        // Name the parameter in the error only if it is a libpq keyword, because other text may be part of the
        // password.
        let keywordSuffix = Self.unsupported.keys.contains(keyword) ? ", \(keyword)" : ""
        throw PostgresURL.Invalid(
          text: "the URL has an unsupported parameter\(keywordSuffix); use NAME=VALUE with any of \(supported)")
      }
      try set(keyword, value)
    }
  }

  private mutating func setHosts(_ authority: ArraySlice<UInt8>) throws(PostgresURL.Invalid) {
    var names: [ArraySlice<UInt8>] = []
    var ports: [ArraySlice<UInt8>] = []
    for host in authority.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false) {
      var (name, port) = Self.cut(host, at: ":")
      if host.first == UInt8(ascii: "[") {
        (name, port) = Self.cut(host.dropFirst(), at: "]")
        guard host.contains(UInt8(ascii: "]")), port.isEmpty || port.removeFirst() == UInt8(ascii: ":") else {
          throw PostgresURL.Invalid(text: "write an IPv6 address as [::1] or [::1]:5432")
        }
      }
      names.append(name)
      ports.append(port)
    }
    try set("host", ArraySlice(names.joined(separator: [UInt8(ascii: ",")])))
    if ports.contains(where: { !$0.isEmpty }) {
      try set("port", ArraySlice(ports.joined(separator: [UInt8(ascii: ",")])))
    }
  }

  private mutating func set(_ keyword: String, _ encoded: ArraySlice<UInt8>) throws(PostgresURL.Invalid) {
    let value = PercentEncoding.decoded(encoded, plusIsSpace: false)
    // Reject NUL, because it would end the value early in the startup message. The rest of the value would then be read
    // as another parameter.
    guard !value.contains(0) else { throw PostgresURL.Invalid(text: "the URL contains a NUL character (%00)") }
    if !value.isEmpty { values[keyword] = value }
  }

  /// Splits `bytes` at the first `separator`. If there is none, all bytes are returned in `before`.
  private static func cut(
    _ bytes: ArraySlice<UInt8>, at separator: Unicode.Scalar
  ) -> (before: ArraySlice<UInt8>, after: ArraySlice<UInt8>) {
    guard let index = bytes.firstIndex(of: UInt8(ascii: separator)) else { return (bytes, []) }
    return (bytes[..<index], bytes[(index + 1)...])
  }
}
