import CLinux

/// A marker that all descendants of a process inherit, so that they can be found in `/proc` even after they leave its
/// process group or session.
///
/// The marker is stored twice: in an environment variable and, for processes that replace their environment, in
/// `RLIMIT_LOCKS`. Linux has not enforced that limit since 2.4, but children still inherit it (getrlimit(2)).
package struct ProcessMark: Sendable {
  /// The name of the environment variable.
  private let name: String
  /// A random twelve-digit number that identifies the mark.
  let number: UInt
  /// A number of up to six digits that distinguishes process trees with the same mark. A mark whose sub-ID is 0 matches
  /// all of those trees.
  private var subID: UInt = 0

  private static let subIDCount: UInt = 1_000_000

  package init(_ name: String) {
    self.name = name
    number = .random(in: 100_000_000_000..<1_000_000_000_000)
  }

  /// Returns a copy of the mark with a nonzero sub-ID derived from `subID`.
  package func subID(_ subID: UInt) -> ProcessMark {
    var mark = self
    mark.subID = 1 + subID % (Self.subIDCount - 1)
    return mark
  }

  package var variable: (name: String, value: String) { (name, "\(number)") }

  /// The environment entry, as `NAME=VALUE`.
  var entry: String { "\(name)=\(number)" }

  /// The `RLIMIT_LOCKS` value: the digits of `number`, followed by `subID` as six digits.
  var limit: UInt { number * Self.subIDCount + subID }

  /// Returns whether a process has this mark, given its `environ` and `limits` files from `/proc`. Only the limit
  /// contains the sub-ID, so a mark with a sub-ID ignores the environment.
  func matches(environment: @autoclosure () -> [UInt8], limits: [UInt8]) -> Bool {
    let label = Array("\nMax file locks".utf8)
    let afterLabel = Self.find(label, in: limits).map { limits[($0 + label.count)...] } ?? []
    let softLimit = afterLabel.drop { $0 == UInt8(ascii: " ") }.prefix { $0 != UInt8(ascii: " ") }
    let limit = UInt(String(decoding: softLimit, as: UTF8.self)) ?? 0
    guard subID == 0 else { return limit == self.limit }
    return limit / Self.subIDCount == number
      || Self.find(Array("\0\(entry)\0".utf8), in: [0] + environment() + [0]) != nil
  }

  /// Returns the offset of `needle` in `bytes`. The search is done in C for speed, because finding the marked processes
  /// searches the `/proc` files of every process on the machine.
  private static func find(_ needle: [UInt8], in bytes: [UInt8]) -> Int? {
    bytes.withUnsafeBytes { buffer in
      guard let start = buffer.baseAddress else { return nil }
      return shim_find(start, buffer.count, needle, needle.count).map { $0 - start }
    }
  }
}
