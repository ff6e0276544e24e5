import Digests
import HTTP
import JSON
import Messages

/// One element of the `files` argument of an `http` task: a part of a multipart form, as a browser would send it for a
/// chosen file.
struct UploadedFile {
  static let names = ["name", "filename", "type", "text", "base64", "file"]
  /// The extensions that curl knows.
  private static let types: [Substring: String] = [
    "gif": "image/gif", "jpg": "image/jpeg", "jpeg": "image/jpeg", "png": "image/png", "svg": "image/svg+xml",
    "txt": "text/plain", "htm": "text/html", "html": "text/html", "pdf": "application/pdf", "xml": "application/xml",
  ]

  let name: String
  /// Empty for a part that the server should not treat as a file, such as a JSON document sent along with the files.
  let filename: String
  /// Empty for a part without `Content-Type`.
  let type: String
  let content: FileBody.Segment

  init(_ argument: Argument) throws(ArgumentError) {
    var given: [String: Argument] = [:]
    for (name, member) in try argument.members() {
      guard Self.names.contains(name) else { throw member.unknown(among: Self.names) }
      if !member.value.isNull { given[name] = member }
    }
    guard let name = given["name"] else { throw argument.invalid("needs name, the form field name") }
    self.name = try name.string()
    let filename = try given["filename"]?.string()
    let defaults: (filename: String, type: String?)
    switch (given["text"], given["base64"], given["file"]) {
    case (let text?, nil, nil):
      content = .bytes(Array(try FormBody.text(text).utf8))
      defaults = (self.name, "text/plain; charset=utf-8")
    case (nil, let base64?, nil):
      content = .bytes(try Base64Text.bytes(base64))
      defaults = (self.name, nil)
    case (nil, nil, let stored?):
      let file = try StoredFile(stored)
      content = .file(file)
      defaults = (file.name, filename.flatMap(Self.type) ?? Self.type(of: file.name))
    default: throw argument.invalid("needs one of text, base64 and file, the file's content")
    }
    self.filename = filename ?? defaults.filename
    guard let type = given["type"] else {
      self.type = defaults.type ?? "application/octet-stream"
      return
    }
    self.type = try type.string()
    // A line break in the type would inject another header.
    guard self.type.isEmpty || MediaType(self.type) != nil, HTTPHeaders.isValidValue(self.type) else {
      throw type.invalid("must be a media type such as image/png")
    }
  }

  static func type(of filename: String) -> String? {
    filename.lowercased().split(separator: ".", omittingEmptySubsequences: false).dropFirst().last.flatMap { types[$0] }
  }
}

/// A lenient Base64 decoder for task arguments. It accepts the line breaks that `base64 FILE` inserts, missing padding,
/// and the URL-safe alphabet.
enum Base64Text {
  static func bytes(_ argument: Argument) throws(ArgumentError) -> [UInt8] {
    guard let bytes = bytes(try argument.string().utf8) else { throw argument.invalid("must be Base64") }
    return bytes
  }

  static func bytes(_ text: some Sequence<UInt8>) -> [UInt8]? {
    var plain: [UInt8] = []
    for byte in text {
      switch byte {
      case 0x09, 0x0a, 0x0d, 0x20: break
      case UInt8(ascii: "-"): plain.append(UInt8(ascii: "+"))
      case UInt8(ascii: "_"): plain.append(UInt8(ascii: "/"))
      default: plain.append(byte)
      }
    }
    // Restore missing padding. A remainder of 1 is never valid.
    while plain.count % 4 > 1 { plain.append(UInt8(ascii: "=")) }
    return Base64.decode(String(decoding: plain, as: UTF8.self))
  }
}
