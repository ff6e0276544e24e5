import Loop

/// Where the requests of tasks may go. What is allowed by name or address may be reached whatever else is denied.
package struct TargetRules: Sendable, Equatable {
  /// Denied in a locked cluster unless an address rule allows them: what is meant for this machine alone.
  private static let inner: [(range: AddressRange, what: String)] = [
    ("127.0.0.0/8", "a loopback address"), ("::1/128", "a loopback address"),
    ("0.0.0.0/8", "an address of this machine"), ("::/128", "an address of this machine"),
    ("169.254.0.0/16", "in the link-local range of cloud metadata endpoints"),
    ("fe80::/10", "a link-local address"), ("fd00:ec2::254/128", "a cloud metadata endpoint"),
    ("fd20:ce::254/128", "a cloud metadata endpoint"),
    ("100.100.100.200/32", "a cloud metadata endpoint"),
    ("168.63.129.16/32", "a cloud metadata endpoint"),
  ].map { (AddressRange($0.0)!, $0.1) }
  /// The same by the names that a proxy would look up.
  private static let innerHosts = ["localhost", "*.localhost", "metadata.google.internal", "instance-data"]

  package enum Pattern: Sendable, Equatable {
    case addresses(AddressRange)
    /// In lower case; `*` alone is every host, `*.example.com` each below that one.
    case host(String)
  }

  package var allowed: [Pattern] = []
  package var denied: [Pattern] = []
  /// Whether what is meant for this machine or for members is denied.
  package var guardsInner = false

  package init() {}

  package var isEmpty: Bool { denied.isEmpty && !guardsInner }

  /// Whether an address is meant for one machine alone.
  static func isInner(_ address: SocketAddress) -> Bool { inner.contains { $0.range.contains(address.meant) } }

  static func isInner(host: String) -> Bool { innerHosts.contains { Pattern.host($0).covers(host.withoutLastDot) } }

  /// Why a host must not be reached at an address; nil when it may.
  ///
  /// - Parameters:
  ///   - host: in lower case.
  ///   - isMembers: a member of the cluster listens there.
  func denial(of host: String, at address: SocketAddress, isMembers: Bool) -> String? {
    let (host, written, address) = (host.withoutLastDot, address, address.meant)
    if allowed.contains(where: { $0.covers(address) }) { return nil }
    if !allowed.contains(where: { $0.covers(host) }) {
      let rule = denied.first { $0.covers(address) || $0.covers(written) || $0.covers(host) }
      if let rule { return Self.text(rule) }
    }
    guard guardsInner else { return nil }
    if let (_, what) = Self.inner.first(where: { $0.range.contains(address) }) {
      return
        "tasks may not reach \(address.ip), which is \(what): start the member with --allow-target "
        + "\(address.ip) to allow it"
    }
    guard isMembers else { return nil }
    return
      "tasks may not reach the cluster's own members: start the member with --allow-target \(address.ip) to allow it"
  }

  /// The same of a host that a proxy looks up.
  func denial(ofUnresolved host: String) -> String? {
    let host = host.withoutLastDot
    if allowed.contains(where: { $0.covers(host) }) { return nil }
    if let rule = denied.first(where: { $0.covers(host) }) { return Self.text(rule) }
    guard guardsInner, Self.isInner(host: host) else { return nil }
    return
      "tasks may not reach \(host), which is local to the proxy: start the member with --allow-target \(host) "
      + "to allow it"
  }

  private static func text(_ rule: Pattern) -> String {
    "tasks may not reach this target: the member was started with --deny-target \(rule)"
  }
}

extension TargetRules.Pattern: CustomStringConvertible {
  /// `10.0.0.0/8`, `::1`, `shop.example`, `*.example.com`, `*`; nil for what is none of these.
  package static func all(_ text: String) -> [TargetRules.Pattern]? {
    if let range = AddressRange(text) { return [.addresses(range)] }
    let host = text.lowercased().withoutLastDot
    // Who allows or denies this name means its addresses.
    if host == "localhost" { return [.host(host)] + ["127.0.0.0/8", "::1"].map { .addresses(AddressRange($0)!) } }
    let name = host.hasPrefix("*.") ? host.dropFirst(2) : host[...]
    // A mistyped address would be a host that nobody has.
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

  fileprivate func covers(_ address: SocketAddress) -> Bool {
    if case .addresses(let range) = self { range.contains(address) } else { false }
  }

  fileprivate func covers(_ host: String) -> Bool {
    guard case .host(let pattern) = self else { return false }
    if pattern == "*" { return true }
    return pattern.hasPrefix("*.") ? host.hasSuffix(pattern.dropFirst()) : host == pattern
  }
}

extension String {
  /// A name with it is the same name (RFC 1034, section 3.1).
  fileprivate var withoutLastDot: String { hasSuffix(".") ? String(dropLast()) : self }
}

extension SocketAddress {
  /// Whom it leads to: some addresses of IPv6 stand for one of IPv4 (RFC 6052, and `::a.b.c.d`).
  var meant: SocketAddress {
    guard isIPv6, ipBytes[12] != 0 else { return self }
    let isTranslated = ipBytes.starts(with: [0, 0x64, 0xff, 0x9b, 0, 0, 0, 0, 0, 0, 0, 0])
    let isCompatible = ipBytes.prefix(12).allSatisfy { $0 == 0 }
    return isTranslated || isCompatible ? SocketAddress(ipBytes: Array(ipBytes[12...]), port: port) ?? self : self
  }
}
