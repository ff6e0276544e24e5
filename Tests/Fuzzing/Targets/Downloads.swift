import Fetch
import HTTP

/// Fuzzes the parsers that downloads use: destination paths, URLs, range headers, S3's XML and AWS configuration files.
/// No path may escape the download destination.
func fuzzDownloads(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  let text = String(decoding: bytes, as: UTF8.self)
  let owner = String(repeating: "0123456789abcdef", count: 2)
  if let path = try? SavePath(text, url: "http://h/a", owner: owner) { check(path) }
  check(unwrap(try? SavePath("", url: "http://h/" + text, owner: owner), "a URL has no name"))

  var headers = HTTPHeaders()
  let names = ["content-range", "etag", "last-modified", "date", "content-length"]
  for (name, value) in zip(names, text.split(separator: "\n", omittingEmptySubsequences: false)) {
    headers.add(name, String(value))
  }
  let version = RemoteVersion(headers, isPartial: true)
  if let range = ContentRange(headers) {
    require(0 <= range.first && range.first < range.total, "a range outside its file")
    require(version.isContinued(by: headers, at: range.first) == (version.validator != nil), "a version is not itself")
    require(!version.isContinued(by: headers, at: range.first + 1), "a range continues at two offsets")
  }

  require(S3Document(bytes).errorCode?.utf8.count ?? 0 <= 64, "a long error code")
  if bytes.allSatisfy({ $0 < 0x80 }) {
    require(S3Document(Array("<A>\(S3Document.escaped(text))</A>".utf8))["A"] == text, "escaping changes a text")
  }
  require(AWSProfile(named: "default", in: bytes)["region"]?.utf8.contains(10) != true, "a setting spans lines")
  if let words = CommandWords.split(text) {
    let escaped = words.map { "''" + $0.unicodeScalars.map { "\\\($0)" }.joined() }
    require(CommandWords.split(escaped.joined(separator: " ")) == words, "escaping changes a command")
  }
  _ = FileKind(bytes)
  return 0
}

private func check(_ path: SavePath) {
  require(!path.names.isEmpty, "a path without a name")
  for name in path.directories + path.names {
    require((1...255).contains(name.utf8.count) && name != "." && name != "..", "the name '\(name)'")
    require(!name.utf8.contains { $0 == UInt8(ascii: "/") || $0 < 0x20 }, "a separator in '\(name)'")
    require(!name.utf8.starts(with: SavePath.reservedPrefix.utf8), "a reserved name")
  }
}
