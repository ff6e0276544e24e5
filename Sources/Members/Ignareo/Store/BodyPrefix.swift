internal import HTTP
internal import Net

/// The start of a download, kept across the responses that resume it.
struct BodyPrefix {
  /// Of the first response. A 206 may omit it.
  private let contentType: String?
  private let limit: Int
  /// Whether a step reads it. Otherwise it only shows the kind of the file.
  let isPage: Bool
  private var bytes: [UInt8] = []

  /// - Parameter pageBytes: how much of a resumed body a step reads.
  init(_ head: HTTPClientResponse.Head, pageBytes: Int?) {
    (contentType, limit, isPage) = (
      head.headers["content-type"], pageBytes ?? StoreLimits.sniffedBytes, pageBytes != nil
    )
  }

  var start: [UInt8] { Array(bytes.prefix(StoreLimits.sniffedBytes)) }

  mutating func append(_ piece: [UInt8]) { bytes += piece.prefix(limit - bytes.count) }

  /// Makes the last response stand for the whole body.
  func complete(_ response: inout HTTPClientResponse) {
    if let contentType, !response.headers.contains("content-type") {
      response.head.headers.add("Content-Type", contentType)
    }
    if isPage { response.body = bytes }
  }
}
