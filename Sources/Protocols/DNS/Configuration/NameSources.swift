/// The `hosts` line of nsswitch.conf(5): the NSS modules that the C library would query, in order.
package struct NameSources: Equatable, Sendable {
  enum Source {
    case files, dns
    /// systemd-resolved.
    case systemdResolved
    /// Multicast DNS, which resolves only names in `.local`.
    case multicast
    /// nss-myhostname, which resolves only this machine's own names.
    case myHostname
    /// Modules for container, virtual machine and NetBIOS names, which rarely contain a dot.
    case localNetworkNames
    /// An unknown module, or a known module with `[STATUS=action]` items that `init` does not recognize. Only the C
    /// library can perform such a lookup.
    case other
  }

  let sources: [Source]

  /// A source list that delegates every lookup to the C library.
  package static let system = NameSources("hosts: other")

  /// Parses the contents of nsswitch.conf.
  ///
  /// - Parameter resolvedIsRunning: whether systemd-resolved is running. If it is not, the C library skips the
  ///   `resolve` module, so that module is omitted here too.
  package init(_ text: String, resolvedIsRunning: Bool = false) {
    let lines = ConfigurationLines.words(in: text).map { $0.joined(separator: " ") }
    let line = lines.last { $0.hasPrefix("hosts:") || $0.hasPrefix("hosts :") } ?? "hosts: files dns"
    sources = Self.modules(in: line.drop { $0 != ":" }.dropFirst()).compactMap { name, actions in
      switch (name, actions) {
      case ("files", ""): .files
      case ("dns", ""), ("dns", "!unavail=return"), ("dns", "notfound=return"): .dns
      case ("resolve", "!unavail=return"): resolvedIsRunning ? .systemdResolved : nil
      case ("mdns_minimal", _), ("mdns4_minimal", _), ("mdns6_minimal", _):
        actions.isEmpty || actions == "notfound=return" ? .multicast : .other
      case ("myhostname", ""): .myHostname
      case ("mymachines", ""), ("libvirt", ""), ("libvirt_guest", ""), ("wins", ""): .localNetworkNames
      default: .other
      }
    }
  }

  /// Splits the line into module names, each with the text of the `[STATUS=action]` items that follow it.
  private static func modules(in line: Substring) -> [(name: String, actions: String)] {
    var modules: [(name: String, actions: String)] = []
    var isInActions = false
    var isInName = false
    for character in line {
      switch character {
      case "[", "]":
        isInActions = character == "["
        isInName = false
      case " ": isInName = false
      case _ where isInActions: if !modules.isEmpty { modules[modules.count - 1].actions.append(character) }
      case _ where isInName: modules[modules.count - 1].name.append(character)
      default:
        modules.append((String(character), ""))
        isInName = true
      }
    }
    return modules
  }
}
