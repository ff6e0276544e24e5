import Loop

/// The allowlist and denylist for the HTTP requests that tasks make (SSRF protection). A task is a unit of work that a
/// user submits to the cluster, a member is one process of the cluster, and a target is the host that a request goes
/// to. The lists come from a member's `--allow-target` and `--deny-target` flags.
///
/// An allow rule for an address overrides every denial. An allow rule for a host name overrides only the `denied` list:
/// if the name resolves to a local address, `deniesLocalTargets` still denies it. The exception is a name that a proxy
/// resolves. Its addresses are unknown, so an allow rule for the name is sufficient.
package struct TargetRules: Sendable, Equatable {
  /// The loopback, unspecified, link-local and cloud metadata ranges, each with its description for error messages. If
  /// `deniesLocalTargets` is set, these ranges are denied unless an address rule allows them.
  private static let localRanges: [(range: AddressRange, description: String)] = [
    ("127.0.0.0/8", "a loopback address"), ("::1/128", "a loopback address"),
    ("0.0.0.0/8", "an address of this machine"), ("::/128", "an address of this machine"),
    ("169.254.0.0/16", "in the link-local range of cloud metadata endpoints"),
    ("fe80::/10", "a link-local address"), ("fd00:ec2::254/128", "a cloud metadata endpoint"),
    ("fd20:ce::254/128", "a cloud metadata endpoint"),
    ("100.100.100.200/32", "a cloud metadata endpoint"),
    ("168.63.129.16/32", "a cloud metadata endpoint"),
  ].map { (AddressRange($0.0)!, $0.1) }
  /// The host names of loopback and cloud metadata endpoints. For a request through a proxy, these names are checked
  /// instead of `localRanges`, because the proxy resolves the name and the client never sees the target's address.
  private static let localHosts = ["localhost", "*.localhost", "metadata.google.internal", "instance-data"]

  package enum Pattern: Sendable, Equatable {
    case addresses(AddressRange)
    /// A lowercase host name. `*` matches every host, and `*.example.com` every subdomain of `example.com`.
    case host(String)
  }

  package var allowed: [Pattern] = []
  package var denied: [Pattern] = []
  /// Whether to deny loopback, link-local and cloud metadata addresses, and the addresses of the cluster's own members.
  /// A secured cluster (one that uses mTLS or tokens) turns this on.
  package var deniesLocalTargets = false

  package init() {}

  /// Whether the rules deny nothing. This can be true even if `allowed` has entries.
  var isEmpty: Bool { denied.isEmpty && !deniesLocalTargets }

  /// Returns whether the address is loopback, unspecified, link-local or a cloud metadata endpoint.
  static func isLocal(_ address: SocketAddress) -> Bool {
    localRanges.contains { $0.range.contains(address.effectiveAddress) }
  }

  static func isLocal(host: String) -> Bool {
    localHosts.contains { Pattern.host($0).matches(host.withoutTrailingDot) }
  }

  /// Returns whether an allow rule names the host or its address.
  func allows(_ host: String, at address: SocketAddress) -> Bool {
    allows(host) || allowed.contains { $0.matches(address.effectiveAddress) }
  }

  func allows(_ host: String) -> Bool { allowed.contains { $0.matches(host.withoutTrailingDot) } }

  /// Returns the reason why `host` must not be reached at `address`, or nil if it may.
  ///
  /// - Parameters:
  ///   - host: the lowercase host name.
  ///   - isMemberAddress: whether a cluster member listens at the address.
  func denial(of host: String, at address: SocketAddress, isMemberAddress: Bool) -> String? {
    let host = host.withoutTrailingDot
    let original = address
    let address = address.effectiveAddress
    if allowed.contains(where: { $0.matches(address) }) { return nil }
    if !allows(host) {
      let rule = denied.first { $0.matches(address) || $0.matches(original) || $0.matches(host) }
      if let rule { return Self.denialMessage(rule) }
    }
    guard deniesLocalTargets else { return nil }
    if let (_, description) = Self.localRanges.first(where: { $0.range.contains(address) }) {
      return
        "tasks may not reach \(address.ip), which is \(description): start the member with --allow-target "
        + "\(address.ip) to allow it"
    }
    guard isMemberAddress else { return nil }
    return
      "tasks may not reach the cluster's own members: start the member with --allow-target \(address.ip) to allow it"
  }

  /// Returns the reason why `host` must not be reached, or nil if it may. Only the name is checked. This is used when a
  /// proxy resolves the name, so that its addresses are unknown.
  func denial(ofUnresolved host: String) -> String? {
    let host = host.withoutTrailingDot
    if allows(host) { return nil }
    if let rule = denied.first(where: { $0.matches(host) }) { return Self.denialMessage(rule) }
    guard deniesLocalTargets, Self.isLocal(host: host) else { return nil }
    return
      "tasks may not reach \(host), which is local to the proxy: start the member with --allow-target \(host) "
      + "to allow it"
  }

  private static func denialMessage(_ rule: Pattern) -> String {
    "tasks may not reach this target: the member was started with --deny-target \(rule)"
  }
}

extension TargetRules.Pattern: CustomStringConvertible {
  /// Parses a rule such as `10.0.0.0/8`, `::1`, `shop.example`, `*.example.com` or `*`. Returns nil if the text is
  /// invalid. Every rule yields one pattern, except `localhost`, which yields three.
  package static func parse(_ text: String) -> [TargetRules.Pattern]? {
    if let range = AddressRange(text) { return [.addresses(range)] }
    let host = text.lowercased().withoutTrailingDot
    // A rule for `localhost` also covers the loopback addresses.
    if host == "localhost" { return [.host(host)] + ["127.0.0.0/8", "::1"].map { .addresses(AddressRange($0)!) } }
    let name = host.hasPrefix("*.") ? host.dropFirst(2) : host[...]
    // A host name whose last label is numeric is rejected. Without this check, a mistyped IP address such as
    // `10.0.0.256` would become a host rule that never matches.
    let isNumber = name.split(separator: ".").last?.allSatisfy(\.isNumber) == true
    let isName =
      !isNumber
      && name.utf8.allSatisfy { byte in
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): true
        default: "-._".utf8.contains(byte)
        }
      }
    return text == "*" || isName && !name.isEmpty ? [.host(host)] : nil
  }

  package var description: String {
    switch self {
    case .addresses(let range): range.description
    case .host(let host): host
    }
  }

  fileprivate func matches(_ address: SocketAddress) -> Bool {
    if case .addresses(let range) = self { range.contains(address) } else { false }
  }

  fileprivate func matches(_ host: String) -> Bool {
    guard case .host(let pattern) = self else { return false }
    if pattern == "*" { return true }
    return pattern.hasPrefix("*.") ? host.hasSuffix(pattern.dropFirst()) : host == pattern
  }
}

extension String {
  /// The name without a trailing dot, which does not change its meaning (RFC 1034, section 3.1).
  fileprivate var withoutTrailingDot: String { hasSuffix(".") ? String(dropLast()) : self }
}

extension SocketAddress {
  /// The address that a connection to this address ultimately reaches. For a NAT64 (RFC 6052) or IPv4-compatible
  /// (`::a.b.c.d`) address, it is the embedded IPv4 address. Any other address is returned unchanged.
  var effectiveAddress: SocketAddress {
    // An embedded IPv4 address occupies the last four bytes. It is ignored if its first byte is 0, so that `::` and
    // `::1` stay IPv6 addresses.
    guard isIPv6, ipBytes[12] != 0 else { return self }
    // This is the well-known NAT64 prefix, `64:ff9b::/96`.
    let isTranslated = ipBytes.starts(with: [0, 0x64, 0xff, 0x9b, 0, 0, 0, 0, 0, 0, 0, 0])
    let isCompatible = ipBytes.prefix(12).allSatisfy { $0 == 0 }
    return isTranslated || isCompatible ? SocketAddress(ipBytes: Array(ipBytes[12...]), port: port) ?? self : self
  }
}
