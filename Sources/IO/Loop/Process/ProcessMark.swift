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
  func isCarried(environment: [UInt8], limits: String) -> Bool {
    let line = limits.split(separator: "\n").first { $0.hasPrefix("Max file locks") }
    let limit = line?.split(separator: " ").dropFirst(3).first.flatMap { UInt($0) } ?? 0
    guard part == 0 else { return limit == self.limit }
    return limit / Self.parts == number
      || environment.split(separator: 0).contains { $0.elementsEqual(entry.utf8) }
  }
}
