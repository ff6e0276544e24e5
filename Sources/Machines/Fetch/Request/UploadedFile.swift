import Digests
import HTTP
import JSON
import Messages

/// One of `files`: what a browser would send for a chosen file.
struct UploadedFile {
  static let names = ["name", "filename", "type", "text", "base64"]

  let name: String
  /// Empty for a part that is no file to the server, such as a JSON document among them.
  let filename: String
  let type: String
  let bytes: [UInt8]

  init(_ argument: Argument) throws(ArgumentError) {
    var given: [String: Argument] = [:]
    for (name, member) in try argument.members() {
      guard Self.names.contains(name) else { throw member.unknown(among: Self.names) }
      if !member.value.isNull { given[name] = member }
    }
    guard let name = given["name"] else { throw argument.refused("needs name, the form field name") }
    self.name = try name.string()
    filename = try given["filename"]?.string() ?? self.name
    switch (given["text"], given["base64"]) {
    case (let text?, nil): bytes = Array(try text.string().utf8)
    case (nil, let base64?): bytes = try Base64Text.bytes(base64)
    default: throw argument.refused("needs either text or base64, the file's content")
    }
    guard let type = given["type"] else {
      self.type = given["text"] == nil ? "application/octet-stream" : "text/plain; charset=utf-8"
      return
    }
    self.type = try type.string()
    // A line end in it would begin a field of its own.
    guard MediaType(self.type) != nil, HTTPHeaders.isValue(self.type) else {
      throw type.refused("must be a media type such as image/png")
    }
  }
}

/// Bytes in an argument, as people have them: with the line ends that `base64 FILE` puts in, without the padding that
/// some leave off, or in the alphabet for URLs.
enum Base64Text {
  static func bytes(_ argument: Argument) throws(ArgumentError) -> [UInt8] {
    guard let bytes = bytes(try argument.string().utf8) else { throw argument.refused("must be Base64") }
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
    while plain.count % 4 > 1 { plain.append(UInt8(ascii: "=")) }
    return Base64.decode(String(decoding: plain, as: UTF8.self))
  }
}
