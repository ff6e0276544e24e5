/// Helps to decide whether a table's first row holds headings or data, when nothing else shows which. Skipping a data
/// row would lose a task, and treating headings as data would send a bogus one.
///
/// The type compares one cell of the first row with the cells below it. For example, `cus_9f3a` above `cus_77b1` is an
/// id, but `s3Key` above a column of hashes is a heading.
struct IDColumn {
  /// Ids of one kind differ in length by at most this much.
  private static let maxLengthDifference = 2
  /// Checksum names. Headings such as `sha256sum` and `md5hash` would otherwise look like short hashes.
  private static let checksums = ["md5", "sha1", "sha256", "sha512", "crc32"]
  /// Common terms that mix digits and letters, and so make a heading look like an id.
  private static let terms =
    checksums + ["s3", "ec2", "k8s", "oauth2", "auth0", "b2b", "b2c", "e2e", "i18n", "utf8", "base64", "ipv4", "ipv6"]
  /// How to find the prefix of an id that has no `_`, `-` or `:`, such as `recZq8WkPxLmNoAbC`. The prefix is the first
  /// `length` characters, provided that the id has at least `shortestCell` characters.
  private static let barePrefix = (length: 3, shortestCell: 12)
  private static let minHashLength = 6
  /// The maximum number of words in a column name. For example, `auth0UserId` has three.
  private static let maxWordsInName = 4

  /// The cell in the first row, and the non-empty cells below it.
  private let first: ArraySlice<UInt8>
  private let below: [ArraySlice<UInt8>]
  /// Whether a cell of the first row has letters and no digit, as most headings do.
  private let firstRowHasWord: Bool

  /// Returns an `IDColumn` for each cell of the first row.
  static func all(first: TableRow, below: ArraySlice<TableRow>) -> [IDColumn] {
    let hasWord = first.cells.contains { $0.contains(where: isLetter) && !$0.contains(where: isDigit) }
    return (0..<first.count).map { column in
      IDColumn(
        first: Whitespace.trimmed(first[column]),
        below: below.map { Whitespace.trimmed($0[column]) }.filter { !$0.isEmpty },
        firstRowHasWord: hasWord)
    }
  }

  /// Whether the first cell is an id like the others, such as a UUID or a hash. A cell that could also be a column name
  /// counts only if it shares the prefix of the cells below it.
  var beginsWithID: Bool { isLikeIDsBelow && (!mayBeHeading || sharesPrefix) }

  /// The first cell, if it resembles the cells below it enough that it may be data. This test is looser than
  /// `beginsWithID`, and is used only to warn the user.
  var possibleDataCell: ArraySlice<UInt8>? {
    !first.contains(0x20) && (isLikeIDsBelow || sharesSlash || sharesPrefix || mayBeRandomID) ? first : nil
  }

  private var isLikeIDsBelow: Bool { Self.isID(first) && !namesChecksum && hasIDsOfSimilarLength }

  /// Whether the first cell may be a column name that only looks like an id, such as `s3Key`.
  private var mayBeHeading: Bool {
    Self.isName(first)
      && (firstRowHasWord || Self.terms.contains(where: Heading.normalized(first).lowercased().contains))
  }

  private var hasIDsOfSimilarLength: Bool { holdsForMost { Self.isID($0) && hasSimilarLength($0) } }

  private var sharesSlash: Bool { first.contains(UInt8(ascii: "/")) && holdsForMost { $0.contains(UInt8(ascii: "/")) } }

  /// Whether most cells below have a similar length and the first cell's prefix, such as `cus_`.
  private var sharesPrefix: Bool {
    let separator = first.dropFirst().firstIndex { "_-:".utf8.contains($0) }
    guard separator != nil || first.count >= Self.barePrefix.shortestCell else { return false }
    let prefix = separator.map { first[...$0] } ?? first.prefix(Self.barePrefix.length)
    // `order_id` is the usual heading for `order_1001`.
    guard Heading.normalized(first[prefix.endIndex...]).lowercased() != "id" else { return false }
    return holdsForMost { $0.starts(with: prefix) && hasSimilarLength($0) }
  }

  /// Whether the first cell is not name-like and has the same length as most cells below it, while either it or those
  /// cells look like ids. This covers random ids that `isID` misses because no letter follows a digit, which happens to
  /// one short hash in ten.
  private var mayBeRandomID: Bool {
    !Self.isName(first) && holdsForMost { $0.count == first.count } && (Self.isID(first) || hasIDsOfSimilarLength)
  }

  private var namesChecksum: Bool {
    let name = Heading.normalized(first).lowercased()
    return Self.checksums.contains { name.hasPrefix($0) && name.utf8.dropFirst($0.count).allSatisfy(Self.isLetter) }
  }

  private func holdsForMost(_ predicate: (ArraySlice<UInt8>) -> Bool) -> Bool {
    2 * below.count(where: predicate) > below.count
  }

  private func hasSimilarLength(_ cell: ArraySlice<UInt8>) -> Bool {
    abs(cell.count - first.count) <= Self.maxLengthDifference
  }

  /// Whether the cell has no space, and has a digit directly followed by a letter, as hashes and UUIDs usually do.
  private static func isID(_ cell: ArraySlice<UInt8>) -> Bool {
    !cell.contains(0x20) && zip(cell, cell.dropFirst()).contains { isDigit($0) && isLetter($1) }
  }

  /// Whether the cell consists of a few words and at most one number, as in `EC2Type` or `customer_id`.
  private static func isName(_ cell: ArraySlice<UInt8>) -> Bool {
    guard cell.count < minHashLength || !cell.allSatisfy(isHexDigit) else { return false }
    let pairs = zip([0] + cell, cell)
    // A word begins after a non-letter, or at a change from lower case to upper case.
    let words = pairs.count { isLetter($1) && (!isLetter($0) || isLowercase($0) && !isLowercase($1)) }
    return words <= maxWordsInName && pairs.count { !isDigit($0) && isDigit($1) } <= 1
  }

  private static func isDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 }
  private static func isLowercase(_ byte: UInt8) -> Bool { byte &- 0x61 < 26 }
  private static func isLetter(_ byte: UInt8) -> Bool { isLowercase(byte | 0x20) }
  private static func isHexDigit(_ byte: UInt8) -> Bool { isDigit(byte) || (byte | 0x20) &- 0x61 < 6 }
}
