import Clockwork
import Flags

/// The retention policy (`--keep`). Ended batches are deleted when they are too old, or when the total size is too
/// large. Running batches are never deleted.
package struct Retention: Sendable, Equatable {
  package var age: Duration
  /// The limit on the total size of all batches. Running batches count toward it, but only ended ones are deleted.
  package var bytes: Int
  /// The journal's hard size limit. A batch that retention spares may take the total above `bytes`, but not above this
  /// limit.
  private(set) var capacity = Int.max

  package init(age: Duration, bytes: Int) {
    self.age = age
    self.bytes = bytes
  }

  /// Caps both limits, for a journal that is held in memory.
  mutating func limit(toMemory memory: Int) {
    bytes = min(bytes, memory)
    capacity = memory
  }

  /// A week, and 20 GiB.
  package static let standard = Retention(age: .seconds(7 * 86_400), bytes: 20 << 30)

  static let forever = Retention(age: .seconds(36_500 * 86_400), bytes: 1 << 60)

  var ageInMilliseconds: Int64 { age.inNanoseconds / 1_000_000 }

  /// How often to check for expired batches. It is at most `age`, so that a retention of a few seconds is enforced
  /// promptly.
  var interval: Duration { min(CoordinatorLimits.retentionInterval, age) }

  private static let secondsPerUnit: [String: Int] = ["s": 1, "m": 60, "h": 3_600, "d": 86_400]
  private static let bytesPerUnit: [String: Int] = [
    "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40, "MB": 1_000_000, "GB": 1_000_000_000,
  ]

  /// Parses an age such as `7d`, a size such as `20GiB`, or both separated by a comma.
  init(_ text: String) throws(UsageError) {
    var ages: [Duration] = []
    var sizes: [Int] = []
    for word in text.split(separator: ",", omittingEmptySubsequences: false) {
      let digits = word.prefix { $0.isASCII && $0.isNumber }
      let unit = String(word[digits.endIndex...])
      guard let number = Int(digits), number > 0, number <= 1 << 20 else { throw Self.usageError(text) }
      if let seconds = Self.secondsPerUnit[unit] {
        ages.append(.seconds(number * seconds))
      } else if let size = Self.bytesPerUnit[unit] {
        sizes.append(number * size)
      } else {
        throw Self.usageError(text)
      }
    }
    guard ages.count <= 1, sizes.count <= 1 else {
      throw UsageError(
        "--keep '\(text)': expected at most one age and one size; 500m is 500 minutes, and 500MB is a size")
    }
    self.init(age: ages.first ?? Self.standard.age, bytes: sizes.first ?? Self.standard.bytes)
  }

  private static func usageError(_ text: String) -> UsageError {
    UsageError(
      "--keep '\(text)': expected an age (s, m, h, d), a size (MB, GB, MiB, GiB, TiB), or both, such as 7d,20GiB")
  }
}
