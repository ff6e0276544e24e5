internal import Fetch
internal import HTTP
internal import Net

/// What a response's `Content-Encoding` means for its file. Some servers compress whatever the request accepts, and
/// others label an archive's own compression so.
enum SavedEncoding {
  case plain
  /// The compression is part of the file.
  case archive
  /// The server has compressed the file for the transfer.
  case transfer
  /// The response has no type that shows which.
  case unknown

  private static let extensions = [".gz", ".tgz", ".gzip", ".svgz", ".br", ".zst"]
  private static let subtypes = ["gzip", "gunzip", "gzipped", "tgz", "compressed", "compressed-tar", "zstd", "brotli"]

  /// - Parameter name: of the file in the store.
  init(_ head: HTTPClientResponse.Head, name: String) {
    self = .plain
    guard ResponseCoding(head.headers) != .identity else { return }
    let type = head.mediaType ?? "application/octet-stream"
    let offered = head.headers["content-disposition"]?.split(whereSeparator: "\";".contains).map(String.init) ?? []
    let names = ([name, String(head.url.prefix { $0 != "?" && $0 != "#" })] + offered).map { $0.lowercased() }
    // HTML under an archive's name may be a login page, which only its decompressed text shows.
    let isNamedSo = names.contains {
      Self.extensions.contains(where: $0.hasSuffix) && (type != "text/html" || $0.contains(".htm"))
    }
    let isArchive = isNamedSo || Self.subtypes.contains(where: type.hasSuffix)
    self = isArchive ? .archive : type.hasSuffix("/octet-stream") ? .unknown : .transfer
  }
}
