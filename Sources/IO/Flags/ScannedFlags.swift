package import HTTP

/// A parsed command line, including the flags that were set by environment variables. It holds the values of each flag
/// as strings. The typed accessors, such as `integer`, convert them and throw a `UsageError` for an invalid value.
///
/// Flags are identified by their long name without the leading dashes. Reading a flag that was not declared is a
/// programming error and traps.
package struct ScannedFlags {
  package enum Origin: Sendable { case commandLine, environment }

  private struct Entry {
    var values: [String]
    var origin: Origin
  }

  private var declared: [String: Flag]
  private var entries: [String: Entry] = [:]
  /// The positional arguments, in order.
  package var operands: [String] = []

  init(declared: [String: Flag]) { self.declared = declared }

  mutating func add(_ text: String, of flag: Flag, from origin: Origin) {
    entries[flag.name, default: Entry(values: [], origin: origin)].values.append(text)
  }

  /// Declares flags that the current subcommand does not accept. Code that is shared with another subcommand can then
  /// read them as unset instead of trapping.
  package mutating func declareAbsent(_ flags: [Flag]) {
    for flag in flags where declared[flag.name] == nil { declared[flag.name] = flag }
  }

  /// Replaces a flag's values. The new values count as given on the command line.
  package mutating func set(_ name: String, _ values: [String]) {
    entries[name] = Entry(values: values, origin: .commandLine)
  }

  package func isDeclared(_ name: String) -> Bool { declared[name] != nil }

  package func has(_ name: String) -> Bool { !values(name).isEmpty }

  package func isOnCommandLine(_ name: String) -> Bool { has(name) && entries[name]?.origin == .commandLine }

  /// Returns all values of the flag, in order.
  package func values(_ name: String) -> [String] {
    precondition(declared[name] != nil, "the flag --\(name) is read but not declared")
    return entries[name]?.values ?? []
  }

  /// Returns the flag's last value, or nil if the flag is not set.
  package func text(_ name: String) -> String? { values(name).last }

  /// Returns an error for the flag `name`. The message is `flag --NAME: REASON`, or `IGNAREO_NAME: REASON` if the value
  /// came from that environment variable.
  package func error(_ name: String, _ reason: String) -> UsageError {
    let isFromEnvironment = entries[name]?.origin == .environment
    let origin = isFromEnvironment ? declared[name]?.environmentVariable : nil
    return UsageError(origin: origin ?? "flag --\(name)", reason: reason)
  }

  package func integer(_ name: String, in range: ClosedRange<Int>) throws(UsageError) -> Int? {
    guard let text = text(name) else { return nil }
    guard let value = Int(text), range.contains(value) else {
      throw error(name, "'\(text)' is not an integer from \(range.lowerBound) to \(range.upperBound)")
    }
    return value
  }

  /// Parses the flag as a number of seconds, which may be fractional.
  package func seconds(_ name: String) throws(UsageError) -> Duration? {
    guard let text = text(name) else { return nil }
    guard let value = Double(text), value >= 0, value <= 1e9 else {
      throw error(name, "'\(text)' is not a number of seconds, such as 30 or 0.5")
    }
    return .nanoseconds(Int64(value * 1e9))
  }

  private static let timeUnits: [(suffix: String, seconds: Double)] = [
    ("ms", 0.001), ("s", 1), ("min", 60), ("m", 60), ("h", 3_600),
  ]

  /// Like `seconds`, but the number may have the unit `ms`, `s`, `m`, `min` or `h`, as in `2m`.
  package func duration(_ name: String) throws(UsageError) -> Duration? {
    guard let text = text(name) else { return nil }
    let unit = Self.timeUnits.first { text.hasSuffix($0.suffix) } ?? ("", 1)
    guard let number = Double(text.dropLast(unit.suffix.count)), (0...1e9).contains(number * unit.seconds) else {
      throw error(name, "'\(text)' is not a number of seconds, such as 30 or 0.5, nor a duration such as 30s or 2m")
    }
    return .nanoseconds(Int64(number * unit.seconds * 1e9))
  }

  private static let sizeUnits = [
    "MB": 1_000_000, "GB": 1_000_000_000, "MiB": 1 << 20, "GiB": 1 << 30, "M": 1 << 20, "G": 1 << 30,
  ]

  /// Parses the flag as a size of at least 1 MB, such as `512MiB` or `1.5G`, and returns it in bytes. The unit is
  /// required. `M` and `G` mean MiB and GiB.
  package func bytes(_ name: String) throws(UsageError) -> Int? {
    guard let text = text(name) else { return nil }
    let number = text.prefix { $0.isNumber || $0 == "." }
    guard let value = Double(number), let unit = Self.sizeUnits[String(text[number.endIndex...])],
      case let bytes = value * Double(unit), (1e6...1e15).contains(bytes)
    else { throw error(name, "'\(text)' is not a size, such as 512MiB or 4GiB") }
    return Int(bytes)
  }

  /// Parses the flag as the raw value of an enum case.
  package func choice<Choice>(_ name: String, of: Choice.Type) throws(UsageError) -> Choice?
  where Choice: RawRepresentable<String> & CaseIterable {
    guard let text = text(name) else { return nil }
    guard let choice = Choice(rawValue: text) else {
      let all = Choice.allCases.map(\.rawValue).joined(separator: ", ")
      throw error(name, "'\(text)' is not one of \(all)")
    }
    return choice
  }

  /// Parses each of the flag's values as `KEY=VALUE` and returns the pairs in order. If a key is repeated, only its
  /// last pair is kept.
  package func pairs(_ name: String) throws(UsageError) -> [(key: String, value: String)] {
    var pairs: [(key: String, value: String)] = []
    for text in values(name) {
      let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      guard parts.count == 2, !parts[0].isEmpty else { throw error(name, "'\(text)' is not of the form KEY=VALUE") }
      pairs.removeAll { $0.key == parts[0] }
      pairs.append((String(parts[0]), String(parts[1])))
    }
    return pairs
  }

  /// Parses the flag as a `HOST:PORT` to listen on. Port 0 lets the kernel pick a free port.
  package func listeningAuthority(_ name: String) throws(UsageError) -> Authority? {
    guard let text = text(name) else { return nil }
    guard let authority = Authority(text) else {
      throw error(name, "'\(text)' is not HOST:PORT, such as 127.0.0.1:7946, [::1]:7946 or 0.0.0.0:0")
    }
    return authority
  }

  /// Parses the flag's values as `HOST:PORT` addresses to connect to.
  package func remoteAuthorities(_ name: String) throws(UsageError) -> [Authority] {
    var authorities: [Authority] = []
    for text in values(name) {
      guard let authority = Authority(text), authority.port != 0 else {
        throw error(name, "'\(text)' is not HOST:PORT with a port from 1 to 65535, such as node-1.example:7946")
      }
      authorities.append(authority)
    }
    return authorities
  }
}
