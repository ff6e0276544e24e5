import HTTP
import JSON
import Messages

/// The element ids of all pages in a link check, used to verify the fragments of links. Each id is stored as a
/// four-byte hash.
struct AnchorIndex {
  /// The ids of one page.
  struct Page {
    /// The page's range in `AnchorIndex.hashes`.
    fileprivate let hashes: Range<Int32>
    /// Why the page's ids may be incomplete. A missing anchor is then reported as unchecked instead of dead.
    fileprivate let incompleteness: LinkEvidence.Incompleteness?
  }

  /// The maximum number of hashes (128 MiB). The anchors of further pages are unchecked.
  private static let capacity = 32 << 20
  /// Code hosts such as GitHub put this prefix before the ids in a rendered file, and a script adds it to the fragment.
  private static let forgePrefix = Array("user-content-".utf8)
  /// Begins a text fragment (`#:~:text=…`), which needs no element.
  private static let textDirective = Array(":~:".utf8)

  /// Sorted within each page.
  private var hashes: [UInt32] = []

  mutating func add(_ ids: [String], incompleteness: LinkEvidence.Incompleteness?) -> Page {
    let start = Int32(hashes.count)
    guard hashes.count + ids.count <= Self.capacity else {
      return Page(hashes: start..<start, incompleteness: .truncated)
    }
    hashes += ids.map { Self.hash($0.utf8) }.sorted()
    return Page(hashes: start..<Int32(hashes.count), incompleteness: incompleteness)
  }

  /// Nil if a browser finds the fragment (HTML Standard, "the indicated part of the document"), or needs no element.
  ///
  /// - Parameter fragment: percent-encoded, without its `#`.
  func problem(of fragment: String, in page: Page) -> LinkProblem? {
    let fragmentBytes = Array(fragment.utf8)[...]
    let written = fragmentBytes[..<(fragmentBytes.firstMatch(of: Self.textDirective) ?? fragmentBytes.endIndex)]
    let decoded = PercentEncoding.decoded(written, plusIsSpace: false)
    // `#/` and `#!` begin the routes of a single-page application.
    guard let first = decoded.first, first != .slash, first != UInt8(ascii: "!"), decoded[...].lowercased != "top",
      ![Array(written), decoded, Self.forgePrefix + decoded].contains(where: { contains($0, in: page) })
    else { return nil }
    let missing = "the page has no anchor #\(String(decoding: decoded.prefix(200), as: UTF8.self))"
    return switch page.incompleteness {
    case .truncated: .unchecked("\(missing) in the part that was read")
    case .scripts: .unchecked("\(missing), but it seems to be built by scripts")
    case .forwarding: .unchecked("\(missing), but it forwards to another page")
    case nil where written.contains(.equals): .unchecked("\(missing), but that may be a parameter for a script")
    case nil: .dead(missing)
    }
  }

  private func contains(_ id: [UInt8], in page: Page) -> Bool {
    let hash = Self.hash(id)
    var range = Int(page.hashes.lowerBound)..<Int(page.hashes.upperBound)
    while !range.isEmpty {
      let middle = range.lowerBound + range.count / 2
      if hashes[middle] == hash { return true }
      range = hashes[middle] < hash ? middle + 1..<range.upperBound : range.lowerBound..<middle
    }
    return false
  }

  private static func hash(_ id: some Sequence<UInt8>) -> UInt32 { UInt32(OnceKey(id).hash >> 32) }
}
