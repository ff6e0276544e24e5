internal import Fetch
internal import HTTP
internal import Net

/// Classifies a download's `Content-Encoding`, to decide whether the saved file should be decompressed. Some servers
/// compress a response regardless of `Accept-Encoding`. Others use the header to label a file that is itself a
/// compressed archive.
enum SavedEncoding {
  /// The response is not compressed.
  case plain
  /// The compression is part of the file.
  case archive
  /// The server has compressed the file for the transfer.
  case transfer
  /// The response's media type does not show whether the compression is part of the file.
  case unknown

  private static let extensions = [".gz", ".tgz", ".gzip", ".svgz", ".br", ".zst"]
  private static let subtypes = ["gzip", "gunzip", "gzipped", "tgz", "compressed", "compressed-tar", "zstd", "brotli"]

  /// - Parameter name: the name under which the file is saved.
  init(_ head: HTTPClientResponse.Head, name: String) {
    self = .plain
    guard ResponseCoding(head.headers) != .identity else { return }
    let type = head.mediaType ?? "application/octet-stream"
    let dispositionParts =
      head.headers["content-disposition"]?.split(whereSeparator: "\";".contains).map(String.init) ?? []
    let names = ([name, String(head.url.prefix { $0 != "?" && $0 != "#" })] + dispositionParts).map { $0.lowercased() }
    // The file counts as an archive if its name in the store, the URL or `Content-Disposition` has an archive's
    // extension. The exception is an HTML response, unless the name says HTML too (`page.html.gz`). Such a response may
    // be a login page, which can be detected only after decompression.
    let hasArchiveName = names.contains {
      Self.extensions.contains(where: $0.hasSuffix) && (type != "text/html" || $0.contains(".htm"))
    }
    let isArchive = hasArchiveName || Self.subtypes.contains(where: type.hasSuffix)
    // `octet-stream` means any binary data, so it says nothing about the compression. Any other media type describes
    // the uncompressed file.
    self = isArchive ? .archive : type.hasSuffix("/octet-stream") ? .unknown : .transfer
  }
}
