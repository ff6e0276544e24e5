/// Validates the name of a pool (a collection of input items from which tasks are built). Task templates refer to pools
/// by name, so only names that a template can contain are valid.
enum PoolName {
  /// The syntax of a name, for error messages. Queue names have the same syntax.
  static let form =
    "a letter or _, then letters, digits, _ and -, at most \(CoordinatorLimits.maxPoolNameBytes) characters"
  static let rule = "a pool name is \(form)"

  static func isValid(_ name: String) -> Bool {
    guard let first = name.utf8.first, isLetter(first), name.utf8.count <= CoordinatorLimits.maxPoolNameBytes else {
      return false
    }
    // `$0 &- 0x30 < 10` matches the ASCII digits.
    return name.utf8.allSatisfy { isLetter($0) || $0 &- 0x30 < 10 || $0 == UInt8(ascii: "-") }
  }

  /// Whether the byte is an ASCII letter of either case, or an underscore.
  private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- 0x61 < 26 || byte == UInt8(ascii: "_") }
}
