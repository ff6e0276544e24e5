import Checksum
import Clockwork
import HTTP
import JSON

/// The file format of a `CacheEntry`, which holds the latest cached response to one request and, optionally, the
/// previous version.
///
/// The first line has the signature, the format's version, and the CRC-32C of the remainder in hexadecimal. The second
/// line is a JSON array that describes the responses, newest first. Their bodies follow in the same order.
package enum CacheFormat {
  /// The maximum file size: two bodies, plus 4 MiB for their JSON-escaped headers.
  package static let maxFileBytes = 2 * FetchLimits.bodyBytes + (4 << 20)

  private static let signature = "ignareo-cache 1"
  private static let lineFeed: UInt8 = 0x0a

  /// Returns the file in pieces, so that no body is copied.
  package static func encode(_ entry: CacheEntry) -> [ArraySlice<UInt8>] {
    var description = JSONWriter()
    description.array { list in for version in entry.versions { list.object { write(version, into: &$0) } } }
    description.endLine()
    let pieces = [description.bytes[...]] + entry.versions.map(\.body)
    return [firstLine(before: pieces)[...]] + pieces
  }

  /// Nil if the file is corrupt, or has another format.
  package static func decode(_ file: [UInt8]) -> CacheEntry? {
    guard let firstEnd = file.prefix(64).firstIndex(of: lineFeed), case let remainder = file[(firstEnd + 1)...],
      file.starts(with: firstLine(before: [remainder])), let secondEnd = remainder.firstIndex(of: lineFeed),
      let descriptions = (try? JSONValue.parse(remainder[..<secondEnd]))?.elements, (1...2).contains(descriptions.count)
    else { return nil }
    var bodies = remainder[(secondEnd + 1)...]
    var versions: [CacheEntry.Version] = []
    for description in descriptions {
      guard let response = response(description), let count = description["stored_bytes"]?.int,
        (0...min(bodies.count, response.bodyBytes)).contains(count)
      else { return nil }
      let ids = (description["sources"]?.elements ?? []).compactMap(\.string)
      let sources = SourceList(ids, isContested: description["contested"]?.bool == true)
      versions.append(CacheEntry.Version(response, body: bodies.prefix(count), sources: sources))
      bodies = bodies.dropFirst(count)
    }
    return bodies.isEmpty ? CacheEntry(current: versions[0], previous: versions.dropFirst().first) : nil
  }

  package static func firstLine(before pieces: [ArraySlice<UInt8>]) -> [UInt8] {
    let checksum = pieces.reduce(0) { before, piece in
      piece.withUnsafeBytes { $0.isEmpty ? before : checksum_crc32c(before, $0.baseAddress, $0.count) }
    }
    return Array("\(signature) \(String(checksum, radix: 16))\n".utf8)
  }

  private static func write(_ version: CacheEntry.Version, into object: inout JSONWriter) {
    let response = version.response
    object.member("since_ms", Int(response.since.milliseconds))
    object.member("status", response.status)
    object.member("http_version", response.httpVersion)
    object.member("final_url", ifPresent: response.finalURL)
    object.member("sets_cookies", response.setsCookies)
    object.member("choice", ifPresent: response.localeCookies)
    object.member("bytes", response.bodyBytes)
    object.member("stored_bytes", response.storedBytes)
    object.member("sha256", ifPresent: response.sha256)
    object.member("sources", version.sources.ids)
    if version.sources.isContested { object.member("contested", true) }
    object.array("headers") { list in
      // A value may have any bytes, so each is written as one character of ISO 8859-1.
      response.headers.forEach { name, value in
        list.string(String(String.UnicodeScalarView((name + ":".utf8 + value).map(Unicode.Scalar.init))))
      }
    }
  }

  private static func response(_ json: JSONValue) -> CachedResponse? {
    let fields = json.fields
    guard let since = fields["since_ms"]?.int, let status = fields["status"]?.int, (100...999).contains(status),
      let version = fields["http_version"]?.string, let bytes = fields["bytes"]?.int, bytes >= 0,
      let headers = fields["headers"]?.elements.flatMap(headers)
    else { return nil }
    var response = CachedResponse(
      since: Timestamp(milliseconds: Int64(since)), status: status, httpVersion: version, headers: headers)
    response.finalURL = fields["final_url"]?.string
    response.setsCookies = fields["sets_cookies"]?.bool == true
    response.localeCookies = fields["choice"]?.string
    response.bodyBytes = bytes
    response.sha256 = fields["sha256"]?.string
    return response
  }

  private static func headers(_ lines: [JSONValue]) -> HTTPHeaders? {
    var headers = HTTPHeaders()
    for line in lines {
      guard let scalars = line.string?.unicodeScalars, scalars.allSatisfy({ $0.value <= 0xFF }),
        case let bytes = scalars.map({ UInt8($0.value) }), let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
      else { return nil }
      headers.add(String(decoding: bytes[..<colon], as: UTF8.self), bytes: bytes[(colon + 1)...])
    }
    return headers
  }
}
