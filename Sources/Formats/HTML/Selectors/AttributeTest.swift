/// The operator and value of a CSS attribute selector, such as `[href^="/"]`. `#id` and `.class` are represented this
/// way too.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
struct AttributeTest: Sendable {
  /// A matching operator. The raw value is the character before the `=`, or `=` itself for an exact match.
  enum Operator: Unicode.Scalar, Sendable {
    case equals = "="
    case word = "~"
    case dashPrefix = "|"
    case prefix = "^"
    case suffix = "$"
    case substring = "*"
  }

  /// The names of the attributes whose values are compared case-insensitively by default (HTML standard, section
  /// 4.16.2).
  static let caseInsensitiveNames = Set(
    """
    accept accept-charset align alink axis bgcolor charset checked clear codetype color compact declare defer dir \
    direction disabled enctype face frame hreflang http-equiv lang language link media method multiple nohref \
    noresize noshade nowrap readonly rel rev rules scope scrolling selected shape target text type valign valuetype \
    vlink
    """.split(separator: " ").map(String.init))

  private let kind: Operator
  /// The value in the selector, lowercased if `ignoresCase` is set.
  private let expected: [UInt8]
  private let ignoresCase: Bool

  init(_ kind: Operator, _ value: [UInt8], ignoresCase: Bool = false) {
    self.kind = kind
    self.ignoresCase = ignoresCase
    expected = ignoresCase ? value.map(\.lowercased) : value
  }

  func matches(_ value: ArraySlice<UInt8>, work: inout Int) -> Bool {
    let start = value.startIndex
    let extraBytes = value.count - expected.count
    guard extraBytes >= 0 else { return false }
    switch kind {
    case .equals: return extraBytes == 0 && occurs(in: value, at: start, &work)
    case .dashPrefix:
      return (extraBytes == 0 || value[start + expected.count] == UInt8(ascii: "-"))
        && occurs(in: value, at: start, &work)
    case .prefix: return !expected.isEmpty && occurs(in: value, at: start, &work)
    case .suffix: return !expected.isEmpty && occurs(in: value, at: start + extraBytes, &work)
    case .substring:
      return !expected.isEmpty
        && (start...start + extraBytes).contains { work >= 0 && occurs(in: value, at: $0, &work) }
    case .word: return !expected.isEmpty && isWord(of: value, &work)
    }
  }

  /// Returns whether `expected` is one of the whitespace-separated words of `value`.
  private func isWord(of value: ArraySlice<UInt8>, _ work: inout Int) -> Bool {
    work -= value.count / 4
    var start = value.startIndex
    while start < value.endIndex {
      var end = start
      while end < value.endIndex, !value[end].isSpace { end += 1 }
      if end - start == expected.count, occurs(in: value, at: start, &work) { return true }
      start = end + 1
    }
    return false
  }

  private func occurs(in value: ArraySlice<UInt8>, at start: Int, _ work: inout Int) -> Bool {
    for offset in expected.indices {
      work -= 1
      let byte = value[start + offset]
      if (ignoresCase ? byte.lowercased : byte) != expected[offset] { return false }
    }
    return true
  }
}
