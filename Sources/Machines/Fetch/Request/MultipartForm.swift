import Digests
import HTTP
import Messages

/// `multipart/form-data` (RFC 7578), its names written as browsers do (HTML standard, section 4.10.21.8): UTF-8 as it
/// is, and of what would end a name its percent code.
enum MultipartForm {
  static func write(
    _ fields: [(name: String, value: String)], _ files: [UploadedFile], into request: inout FetchRequest
  ) throws(ArgumentError) {
    let content = fields.flatMap { $0.value.utf8 } + files.flatMap(\.bytes)
    let boundary = try boundary(of: &request.headers, for: content)
    var bytes: [UInt8] = []
    func begin(_ name: String) {
      bytes += "--\(boundary)\r\nContent-Disposition: form-data; name=\"\(quoted(name, lineEnd: "\r\n"))\"".utf8
    }
    for (name, value) in fields {
      begin(name)
      bytes += "\r\n\r\n\(value)\r\n".utf8
    }
    for file in files {
      begin(file.name)
      if !file.filename.isEmpty { bytes += "; filename=\"\(quoted(file.filename, lineEnd: nil))\"".utf8 }
      bytes += "\r\nContent-Type: \(file.type)\r\n\r\n".utf8
      bytes += file.bytes
      bytes += "\r\n".utf8
    }
    bytes += "--\(boundary)--\r\n".utf8
    request.body = bytes
  }

  /// The one in the headers, or else a hash of the content, which the content cannot contain. Users often set the media
  /// type by hand and leave the boundary out.
  private static func boundary(of headers: inout HTTPHeaders, for content: [UInt8]) throws(ArgumentError) -> String {
    let given = headers["content-type"]
    let type = MediaType(given ?? "multipart/form-data")
    guard let type, type.type == "multipart" else {
      throw ArgumentError("/headers sets a Content-Type that cannot carry /files; remove it", pointer: "/headers")
    }
    if let own = type["boundary"], !own.isEmpty { return own }
    let hash = String(Digest.sha256(content).prefix(32))
    headers["content-type"] =
      MediaType(
        type: type.type, subtype: type.subtype,
        parameters: type.parameters.filter { $0.name != "boundary" } + [Query.Item(name: "boundary", value: hash)]
      ).description
    return hash
  }

  /// - Parameter lineEnd: what every line end in it becomes first; a file's name keeps its own.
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
