internal import Crawl
internal import HTTP
internal import Net

/// A copy of the page that a crawl saves, in which to find its links.
///
/// Guarded by: the loop's thread.
final class PageCapture {
  /// At most `CrawlLimits.pageBytes`; none unless the response is a page.
  private(set) var bytes: [UInt8] = []
  /// Of the page so far, kept or not.
  private(set) var byteCount = 0
  private var isPage = false

  /// In lower case, without parameters.
  static func mediaType(_ head: HTTPClientResponse.Head) -> String? {
    guard let value = head.headers.firstValue("content-type") else { return nil }
    let type = value.prefix { $0 > 0x20 && $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: ",") }
    return type.isEmpty ? nil : String(decoding: type, as: UTF8.self).lowercased()
  }

  /// Whether the body may have links. One without a type may, unless it is too large for a page.
  static func isPage(_ head: HTTPClientResponse.Head) -> Bool {
    guard head.status / 100 == 2 else { return false }
    guard let type = mediaType(head) else {
      return head.headers["content-length"].flatMap { Int($0) } ?? 0 <= CrawlLimits.pageBytes
    }
    return type == "text/html" || type == "application/xhtml+xml"
  }

  func begin(_ head: HTTPClientResponse.Head) { (bytes, byteCount, isPage) = ([], 0, Self.isPage(head)) }

  /// False for the rest of a page whose start only an earlier attempt has seen.
  func canContinue(_ head: HTTPClientResponse.Head, at offset: Int) -> Bool {
    byteCount == offset || !Self.isPage(head) || Self.mediaType(head) == nil
  }

  func append(_ piece: [UInt8]) {
    guard isPage else { return }
    bytes += piece.prefix(CrawlLimits.pageBytes - bytes.count)
    byteCount += piece.count
  }
}
