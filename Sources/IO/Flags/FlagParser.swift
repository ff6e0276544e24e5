/// How a flag takes its values, and how they become a `Value`. `operand` is their name in help text, such as `FILE`.
///
/// A parser runs only when its flag is read, so an invalid variable disturbs no command that has no use for it. It
/// throws only the reason, to which `ScannedFlags` adds the flag or the variable.
package struct FlagParser<Value>: Sendable {
  let kind: AnyFlag.ValueKind
  /// Gets no texts if the flag is not set.
  let parse: @Sendable ([String]) throws -> Value

  package static func list(_ operand: String, parse: @escaping @Sendable ([String]) throws -> Value) -> Self {
    Self(kind: .list(operand), parse: parse)
  }

  package static func repeated(_ operand: String, parse: @escaping @Sendable ([String]) throws -> Value) -> Self {
    Self(kind: .repeated(operand), parse: parse)
  }

  package static func value<Parsed>(_ operand: String, parse: @escaping @Sendable (String) throws -> Parsed?) -> Self
  where Value == Parsed? {
    Self(kind: .value(operand)) { try $0.last.flatMap(parse) }
  }

  /// - Parameter parse: returns nil for a text that is not what `expected` describes.
  package static func value<Parsed>(
    _ operand: String, expecting expected: String, parse: @escaping @Sendable (String) -> Parsed?
  ) -> Self where Value == Parsed? {
    value(operand) { text in
      guard let parsed = parse(text) else { throw UsageError("'\(text)' is not \(expected)") }
      return parsed
    }
  }

  /// `KEY=VALUE` pairs, in order. If a key is repeated, only its last pair is kept.
  package static func pairs<Parsed>(of parse: @escaping @Sendable (String) throws -> Parsed) -> Self
  where Value == [(key: String, value: Parsed)] {
    repeated("K=V") { texts in
      let all = try FlagParser<Assignments>.assignments("KEY=VALUE").parse(texts)
      let pairs: Assignments = all.reduce([]) { pairs, pair in pairs.filter { $0.key != pair.key } + [pair] }
      return try pairs.map { ($0.key, try parse($0.value)) }
    }
  }

  package static func choice<Choice>(_ operand: String = "NAME", of: Choice.Type) -> Self
  where Value == Choice?, Choice: RawRepresentable<String> & CaseIterable & SendableMetatype {
    value(operand, expecting: "one of " + Choice.allCases.map(\.rawValue).joined(separator: ", ")) {
      Choice(rawValue: $0)
    }
  }
}

extension FlagParser<Bool> {
  package static var boolean: Self { Self(kind: .boolean) { !$0.isEmpty } }
}

extension FlagParser<String?> {
  package static func value(_ operand: String) -> Self { Self(kind: .value(operand)) { $0.last } }
}

extension FlagParser<[String]> {
  package static func list(_ operand: String) -> Self { list(operand) { $0 } }
  package static func repeated(_ operand: String) -> Self { repeated(operand) { $0 } }
}

package typealias Assignments = [(key: String, value: String)]

extension FlagParser<Assignments> {
  /// Splits each value at its first `=`.
  package static func assignments(_ operand: String) -> Self {
    repeated(operand) { texts in
      try texts.map { text in
        guard let index = text.firstIndex(of: "="), index > text.startIndex else {
          throw UsageError("'\(text)' is not of the form \(operand)")
        }
        return (String(text[..<index]), String(text[index...].dropFirst()))
      }
    }
  }

  package static var pairs: Self { pairs { $0 } }
}

extension FlagParser<Int?> {
  private static let sizeUnits = [
    "MB": 1_000_000, "GB": 1_000_000_000, "MiB": 1 << 20, "GiB": 1 << 30, "M": 1 << 20, "G": 1 << 30,
  ]

  package static func integer(in range: ClosedRange<Int>) -> Self {
    value("N", expecting: "an integer from \(range.lowerBound) to \(range.upperBound)") {
      Int($0).flatMap { range.contains($0) ? $0 : nil }
    }
  }

  /// A size of at least 1 MB, in bytes. The unit is required. `M` and `G` mean MiB and GiB.
  package static var size: Self {
    value("SIZE", expecting: "a size, such as 512MiB or 4GiB") { text in
      let number = text.prefix { $0.isNumber || $0 == "." }
      guard let value = Double(number), let unit = sizeUnits[String(text[number.endIndex...])] else { return nil }
      return (1e6...1e15).contains(value * Double(unit)) ? Int(value * Double(unit)) : nil
    }
  }
}

extension FlagParser<Duration?> {
  package static var seconds: Self { time("a number of seconds, such as 30 or 0.5", units: []) }

  package static var duration: Self {
    time(
      "a number of seconds, such as 30 or 0.5, nor a duration such as 30s or 2m",
      units: [("ms", 0.001), ("s", 1), ("min", 60), ("m", 60), ("h", 3_600), ("d", 86_400)])
  }

  private static func time(_ expected: String, units: [(suffix: String, seconds: Double)]) -> Self {
    value("SECONDS", expecting: expected) { text in
      let unit = units.first { text.hasSuffix($0.suffix) } ?? ("", 1)
      guard let number = Double(text.dropLast(unit.suffix.count)) else { return nil }
      return (0...1e9).contains(number * unit.seconds) ? .nanoseconds(Int64(number * unit.seconds * 1e9)) : nil
    }
  }
}
