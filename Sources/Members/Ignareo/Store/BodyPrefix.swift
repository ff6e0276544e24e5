internal import HTTP
internal import Net

/// The first bytes of a download, retained across the range responses that resume it.
struct BodyPrefix {
  /// The `Content-Type` of the first response, because a later 206 response may omit the header.
  private let contentType: String?
  private let maxBytes: Int
  /// Whether the task processes the body as a page, for example to extract links. If not, the bytes serve only to
  /// detect the file type.
  let isPage: Bool
  private var bytes: [UInt8] = []

  /// - Parameter pageBytes: how many bytes of the body the task processes as a page, or nil if it processes none.
  init(_ head: HTTPClientResponse.Head, pageBytes: Int?) {
    contentType = head.headers["content-type"]
    maxBytes = pageBytes ?? StoreLimits.sniffedBytes
    isPage = pageBytes != nil
  }

  /// The bytes from which the file type is detected.
  var sniffedBytes: [UInt8] { Array(bytes.prefix(StoreLimits.sniffedBytes)) }

  mutating func append(_ piece: [UInt8]) { bytes += piece.prefix(maxBytes - bytes.count) }

  /// Amends the last range response so that it represents the whole download. Restores the first response's
  /// `Content-Type` and, for a page, replaces the body with the retained bytes.
  func complete(_ response: inout HTTPClientResponse) {
    if let contentType, !response.headers.contains("content-type") {
      response.head.headers.add("Content-Type", contentType)
    }
    if isPage { response.body = bytes }
  }
}
