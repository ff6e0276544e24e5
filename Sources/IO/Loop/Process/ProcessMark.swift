import CLinux

/// What a process hands on to all that it starts, by which they are found wherever they have gone: a variable and, for
/// those who begin with an environment of their own, a limit that Linux has not heeded since 2.4 and still hands on
/// (RLIMIT_LOCKS, getrlimit(2)).
package struct ProcessMark: Sendable {
  /// Of the variable.
  private let name: String
  /// Twelve digits; no other mark has them.
  let number: UInt
  /// Tells those apart that carry one mark, up to six digits; 0: all of them are meant.
  private var part: UInt = 0

  private static let parts: UInt = 1_000_000

  package init(_ name: String) { (self.name, number) = (name, .random(in: 100_000_000_000..<1_000_000_000_000)) }

  package func part(_ part: UInt) -> ProcessMark {
    var mark = self
    mark.part = 1 + part % (Self.parts - 1)
    return mark
  }

  package var variable: (name: String, value: String) { (name, "\(number)") }

  /// `NAME=VALUE`.
  var entry: String { "\(name)=\(number)" }

  /// Begins with the number.
  var limit: UInt { number * Self.parts + part }

  /// Whether a process carries it, by its files in `/proc`. A part is known by the limit alone.
  func isCarried(environment: @autoclosure () -> [UInt8], limits: [UInt8]) -> Bool {
    let label = Array("\nMax file locks".utf8)
    let rest = Self.find(label, in: limits).map { limits[($0 + label.count)...] } ?? []
    let soft = rest.drop { $0 == UInt8(ascii: " ") }.prefix { $0 != UInt8(ascii: " ") }
    let limit = UInt(String(decoding: soft, as: UTF8.self)) ?? 0
    guard part == 0 else { return limit == self.limit }
    return limit / Self.parts == number || Self.find(Array("\0\(entry)\0".utf8), in: [0] + environment() + [0]) != nil
  }

  /// Each look for strays searches the files of every process.
  private static func find(_ needle: [UInt8], in bytes: [UInt8]) -> Int? {
    bytes.withUnsafeBytes { buffer in
      guard let start = buffer.baseAddress else { return nil }
      return shim_find(start, buffer.count, needle, needle.count).map { $0 - start }
    }
  }
}
