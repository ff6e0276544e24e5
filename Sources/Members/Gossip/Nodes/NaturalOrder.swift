/// Natural sort order, which compares runs of digits numerically: `n2` sorts before `n10`. `NodesPaging` sorts the
/// names of cluster members this way.
enum NaturalOrder {
  static func isBefore(_ left: String, _ right: String) -> Bool {
    var a = Substring(left).utf8
    var b = Substring(right).utf8
    while let first = a.first, let second = b.first {
      if isDigit(first), isDigit(second) {
        let leftDigits = removeLeadingNumber(&a)
        let rightDigits = removeLeadingNumber(&b)
        if leftDigits.count != rightDigits.count { return leftDigits.count < rightDigits.count }
        if !leftDigits.elementsEqual(rightDigits) { return leftDigits.lexicographicallyPrecedes(rightDigits) }
      } else {
        if first != second { return first < second }
        a = a.dropFirst()
        b = b.dropFirst()
      }
    }
    // If both names are exhausted, as with `n01` and `n1`, plain string order breaks the tie. If only one is exhausted,
    // it sorts first.
    return a.isEmpty && b.isEmpty ? left < right : a.isEmpty
  }

  private static func isDigit(_ byte: UInt8) -> Bool { 0x30...0x39 ~= byte }

  /// Removes the leading digits from `text` and returns them without leading zeros.
  private static func removeLeadingNumber(_ text: inout Substring.UTF8View) -> Substring.UTF8View {
    let digits = text.prefix(while: isDigit)
    text = text.dropFirst(digits.count)
    return digits.drop { $0 == 0x30 }
  }
}
