import Digests
import HTTP
import Messages

/// A `multipart/form-data` body (RFC 7578). Names are encoded as browsers do (HTML standard, section 4.10.21.8): UTF-8
/// is left unchanged, and quotes and line breaks are percent-encoded.
package struct MultipartForm: Sendable {
  private let fields: [(name: String, value: String)]
  private let files: [UploadedFile]
  private let type: MediaType

  static func write(
    _ fields: [(name: String, value: String)], _ files: [UploadedFile], into request: inout FetchRequest
  ) throws(ArgumentError) {
    guard let type = MediaType(request.headers["content-type"] ?? "multipart/form-data"), type.type == "multipart"
    else {
      throw ArgumentError("/headers sets a Content-Type that cannot carry /files; remove it", pointer: "/headers")
    }
    let form = MultipartForm(fields: fields, files: files, type: type)
    // If any part comes from a stored file, the body is streamed. Otherwise it is built in memory.
    for case .file in files.map(\.content) { return request.fileBody = .multipart(form) }
    // The content's hash is a safe boundary, because the content cannot contain its own hash.
    let hash = Digest.sha256(fields.flatMap { $0.value.utf8 } + files.flatMap(\.content.inlineBytes))
    request.body = form.segments(boundary: String(hash.prefix(32)), headers: &request.headers).first?.inlineBytes
  }

  /// Returns the body as inline bytes and files, in order. Adjacent bytes are merged into one segment.
  func segments(boundary proposed: String, headers: inout HTTPHeaders) -> [FileBody.Segment] {
    let boundary = boundary(proposed, &headers)
    var segments = [FileBody.Segment]()
    var bytes = [UInt8]()
    func begin(_ name: String) {
      bytes += "--\(boundary)\r\nContent-Disposition: form-data; name=\"\(Self.quoted(name, lineEnd: "\r\n"))\"".utf8
    }
    for (name, value) in fields {
      begin(name)
      bytes += "\r\n\r\n\(value)\r\n".utf8
    }
    for file in files {
      begin(file.name)
      if !file.filename.isEmpty { bytes += "; filename=\"\(Self.quoted(file.filename, lineEnd: nil))\"".utf8 }
      if !file.type.isEmpty { bytes += "\r\nContent-Type: \(file.type)".utf8 }
      bytes += "\r\n\r\n".utf8
      switch file.content {
      case .bytes(let content): bytes += content
      case .file: segments += [.bytes(exchange(&bytes, with: [])), file.content]
      }
      bytes += "\r\n".utf8
    }
    bytes += "--\(boundary)--\r\n".utf8
    return segments + [.bytes(bytes)]
  }

  /// Returns the boundary in the `Content-Type` header, or else adds `proposed` to that header. Users often set the
  /// media type by hand and leave the boundary out.
  private func boundary(_ proposed: String, _ headers: inout HTTPHeaders) -> String {
    if let own = type["boundary"], !own.isEmpty { return own }
    let parameters = type.parameters.filter { $0.name != "boundary" } + [Query.Item(name: "boundary", value: proposed)]
    headers["content-type"] = MediaType(type: type.type, subtype: type.subtype, parameters: parameters).description
    return proposed
  }

  /// - Parameter lineEnd: if not nil, every line break is normalized to CRLF before it is percent-encoded. Nil for a
  ///   file name, which keeps its line breaks.
  private static func quoted(_ name: String, lineEnd: String?) -> String {
    var quoted = ""
    for character in name {
      switch character {
      case "\"": quoted += "%22"
      case "\r\n": quoted += "%0D%0A"
      case "\n": quoted += lineEnd == nil ? "%0A" : "%0D%0A"
      case "\r": quoted += lineEnd == nil ? "%0D" : "%0D%0A"
      default: quoted.append(character)
      }
    }
    return quoted
  }
}
