import Digests
package import HTTP

/// A request body that includes files, which the node streams from its readable stores (directories that tasks may
/// read).
package indirect enum FileBody: Sendable {
  package enum Segment: Sendable {
    case bytes([UInt8])
    case file(StoredFile)

    /// Empty for a file.
    package var inlineBytes: [UInt8] { if case .bytes(let bytes) = self { bytes } else { [] } }
  }

  case raw(StoredFile)
  case multipart(MultipartForm)

  /// - Parameter boundary: the multipart boundary. It must be random, because the files are not searched for it.
  package func segments(boundary: String, headers: inout HTTPHeaders) -> [Segment] {
    switch self {
    case .raw(let file): [.file(file)]
    case .multipart(let form): form.segments(boundary: boundary, headers: &headers)
    }
  }

  /// A hash of the fields and the files' paths.
  package var identity: String {
    var headers = HTTPHeaders()
    let bytes = segments(boundary: "-", headers: &headers).flatMap { segment -> [UInt8] in
      if case .file(let file) = segment { Array("\(file.store)\0\(file.path)".utf8) } else { segment.inlineBytes }
    }
    return Digest.sha256(bytes)
  }
}
