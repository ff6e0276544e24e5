import Fetch
import JSON
import Messages
import Substitution

/// The fast path for building tasks from table rows. Filling and validating the task template for every row is slow, so
/// it is done once, with a unique marker value in each placeholder. The resulting JSON is split at the markers. Each
/// row's task is then those fragments joined with the row's cells.
///
/// This works only for plain cells, which no template function (such as `|trim`), encoding or check would change or
/// reject. `RowFiller`, the general path, builds the tasks of all other rows.
struct RowStamp: Sendable {
  /// The kind of cell that a placeholder can copy unchanged. A `word` has only ASCII letters, digits, `-` and `_`.
  /// `text` has only the ASCII characters from space to `z`, without double quotes, backslashes or surrounding spaces.
  private enum Syntax { case url, integer, word, text }

  /// The marker prefix. Followed by a placeholder's two-digit number, it forms an integer that no template contains.
  private static let markerPrefix = "730591826457"
  /// Precedes the marker of a placeholder that starts a URL, so that the marker is a valid URL.
  private static let markerURLPrefix = "http://row-stamp.invalid/"
  private static let placeholderNumbers = 10..<100
  private static let maxCellBytes = 1_024
  /// A longer integer may be changed by the template function `|number`.
  private static let maxIntegerDigits = 15

  /// The syntax of each of the filler's placeholders.
  private let syntaxes: [Syntax]
  /// The task's bytes before the first placeholder.
  private let leadingBytes: [UInt8]
  /// For each occurrence of a placeholder, its index and the task's bytes up to the next placeholder.
  private let parts: [(placeholder: Int, following: [UInt8])]
  private let templateBytes: Int

  /// Returns nil if the template needs validation even for plain cells.
  init?(_ filler: RowFiller) {
    let placeholders = filler.placeholders
    guard filler.fillsOnlyData, placeholders.count <= Self.placeholderNumbers.count,
      !placeholders.contains(where: { $0.functions.contains(.base64) || $0.startsURL && $0.parsesJSON })
    else { return nil }
    let markers = zip(placeholders, Self.placeholderNumbers).map {
      "\($0.startsURL ? Self.markerURLPrefix : "")\(Self.markerPrefix)\($1)"
    }
    var values = JSONWriter(appendingTo: [UInt8(ascii: "[")])
    for (placeholder, marker) in zip(placeholders, markers) {
      do {
        try RowFiller.write(Array(marker.utf8)[...], for: placeholder, DecimalMark(isPoint: true), into: &values)
      } catch {
        return nil
      }
    }
    guard let task = try? filler.task(of: JSONValue(trusted: (values.bytes + [UInt8(ascii: "]")])[...])),
      FetchKind(task: task) == .http, let url = task["args"]?["url"]?.string,
      // The URL must either be exactly one cell, or stay valid whichever words are inserted into it.
      placeholders.contains(where: \.startsURL) ? markers.contains(url) : Self.isValidForAnyWord(url),
      // Literal braces are not allowed, because a cell could combine with them to form a secret reference.
      task.text.ranges(of: "{{").count == SecretPlaceholder.occurrences(in: task)
    else { return nil }
    // A cell that is in the URL, or that a function other than `|trim` processes, is unchanged only if it is a word.
    syntaxes = zip(placeholders, markers).map { placeholder, marker in
      if placeholder.startsURL { return .url }
      if placeholder.makesNumber || placeholder.parsesJSON { return .integer }
      if let syntax = placeholder.syntax { return syntax == .jsonValue || syntax == .jsonElements ? .integer : .word }
      return url.contains(marker) || placeholder.functions.contains { $0 != .trim } ? .word : .text
    }
    let pieces = task.text.replacing(Self.markerURLPrefix, with: "").utf8.split(
      separator: Self.markerPrefix.utf8, omittingEmptySubsequences: false)
    leadingBytes = Array(pieces[0])
    templateBytes = task.bytes.count
    // Each piece after the first begins with the two-digit number of its marker.
    parts = pieces.dropFirst().map {
      (
        (Int(String(decoding: $0.prefix(2), as: UTF8.self)) ?? 0) - Self.placeholderNumbers.lowerBound,
        Array($0.dropFirst(2))
      )
    }
    guard Set(parts.map(\.placeholder)) == Set(placeholders.indices) else { return nil }
  }

  /// Returns the task for the current row, or nil if one of its cells is not plain.
  func task(of source: borrowing RowSource) -> JSONValue? {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(2 * templateBytes)
    bytes.append(contentsOf: leadingBytes)
    for index in parts.indices {
      let placeholder = parts[index].placeholder
      let cell = source.cell(ofPlaceholder: placeholder)
      guard Self.isPlain(cell, as: syntaxes[placeholder]) else { return nil }
      bytes.append(contentsOf: cell)
      bytes.append(contentsOf: parts[index].following)
    }
    return JSONValue(trusted: bytes[...])
  }

  /// Whether the URL stays valid for any word in its placeholders. False if the URL has an `@`, if a placeholder is in
  /// the host or port, or if a cell may complete a percent-encoded dot.
  private static func isValidForAnyWord(_ url: String) -> Bool {
    guard let first = url.firstRange(of: markerPrefix) else { return !url.contains("@") }
    // The first marker must follow the third slash, which begins the path.
    return url[..<first.lowerBound].split(separator: "/", omittingEmptySubsequences: false).count > 3
      && !url.contains("@")
      && !url.prefix { $0 != "?" }.contains("%")
  }

  private static func isPlain(_ cell: ArraySlice<UInt8>, as syntax: Syntax) -> Bool {
    guard (1...maxCellBytes).contains(cell.count) else { return false }
    switch syntax {
    case .url: return RequestURL.isPlain(cell)
    case .integer:
      return cell.count <= maxIntegerDigits && cell.first != UInt8(ascii: "0") && cell.allSatisfy { $0 &- 0x30 < 10 }
    case .word:
      return cell.allSatisfy {
        ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "_")
      }
    case .text:
      return cell.first != 0x20 && cell.last != 0x20
        && cell.allSatisfy {
          (0x20..<UInt8(ascii: "{")).contains($0) && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\")
        }
    }
  }
}
