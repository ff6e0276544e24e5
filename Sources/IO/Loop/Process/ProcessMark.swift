import CLinux

/// A mark that all descendants of a process inherit, so that they can be found in `/proc` even after they leave its
/// process group or session.
///
/// The mark is stored twice: in an environment variable, and as the value of the resource limit `RLIMIT_LOCKS`. The
/// limit keeps a process marked even if it replaces its environment. Linux has not enforced that limit since 2.4, but
/// children still inherit it (getrlimit(2)).
package struct ProcessMark: Sendable {
  /// The name of the environment variable.
  private let name: String
  /// A random twelve-digit number that identifies the mark.
  let number: UInt
  /// A number of up to six digits that distinguishes process trees whose marks have the same `number`. A mark whose
  /// sub-ID is 0 matches all of those trees.
  private var subID: UInt = 0

  private static let subIDCount: UInt = 1_000_000

  package init(_ name: String) {
    self.name = name
    number = .random(in: 100_000_000_000..<1_000_000_000_000)
  }

  /// Returns a copy of the mark for one process tree. The argument, such as a counter, is mapped into the range 1 to
  /// 999,999 and becomes the copy's sub-ID.
  package func subID(_ subID: UInt) -> ProcessMark {
    var mark = self
    mark.subID = 1 + subID % (Self.subIDCount - 1)
    return mark
  }

  package var environmentVariable: (name: String, value: String) { (name, "\(number)") }

  /// The environment entry, as `NAME=VALUE`.
  var environmentEntry: String { "\(name)=\(number)" }

  /// The `RLIMIT_LOCKS` value: the digits of `number`, followed by `subID` as six digits.
  var limit: UInt { number * Self.subIDCount + subID }

  /// Returns whether a process has this mark, given the contents of its `environ` and `limits` files in `/proc`. If the
  /// sub-ID is 0, finding `number` in either file is a match. The environment variable does not contain the sub-ID, so
  /// a mark with a nonzero sub-ID is compared only with `RLIMIT_LOCKS`.
  func matches(environment: @autoclosure () -> [UInt8], limits: [UInt8]) -> Bool {
    let label = Array("\nMax file locks".utf8)
    let afterLabel = Self.find(label, in: limits).map { limits[($0 + label.count)...] } ?? []
    let softLimit = afterLabel.drop { $0 == UInt8(ascii: " ") }.prefix { $0 != UInt8(ascii: " ") }
    let limit = UInt(String(decoding: softLimit, as: UTF8.self)) ?? 0
    guard subID == 0 else { return limit == self.limit }
    return limit / Self.subIDCount == number
      || Self.find(Array("\0\(environmentEntry)\0".utf8), in: [0] + environment() + [0]) != nil
  }

  /// Returns the offset of `needle` in `bytes`, or nil if it does not occur. The search is done in C for speed, because
  /// a scan for marked processes runs it for every process on the machine.
  private static func find(_ needle: [UInt8], in bytes: [UInt8]) -> Int? {
    bytes.withUnsafeBytes { buffer in
      guard let start = buffer.baseAddress else { return nil }
      return shim_find(start, buffer.count, needle, needle.count).map { $0 - start }
    }
  }
}
