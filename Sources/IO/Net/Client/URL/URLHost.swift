import CCurl
import HTTP
import Loop

/// The normalization of a URL's host into the name or address to connect to.
///
/// Ordinary ASCII names and IP addresses are handled here. Any other host, such as an internationalized name or
/// `0x7f.1` (127.0.0.1), is delegated to libcurl's URL parser, for two reasons:
///
/// - libcurl has the complete IDNA tables.
/// - This code must interpret a host as libcurl does. If the SSRF checks saw a name where libcurl sees an IP address,
///   the checks could be bypassed.
enum URLHost {
  /// Returns the host in lowercase ASCII. An IPv6 address has no brackets and keeps its zone ID: `fe80::1%eth0`.
  static func normalized(for url: ParsedURL) throws(URLParseError) -> String {
    let host = url.hostBytes
    if host.first == UInt8(ascii: "[") {
      return String(decoding: PercentEncoding.decoded(host.dropFirst().dropLast(), plusIsSpace: false), as: UTF8.self)
    }
    if isPlain(host) { return url.host }
    // libcurl's IDNA conversion may map full-width characters to digits or to URL delimiters such as `/`. The converted
    // host is therefore parsed again, and rejected if it is no longer just a host.
    let ascii = try asciiHostUsingLibcurl(host)
    let mapped = try ParsedURL(request: Array("http://\(ascii)/".utf8))
    guard mapped.text == "http://\(mapped.host)/", mapped.hostBytes.allSatisfy(isNameByte) else { throw .host(host) }
    return mapped.host
  }

  /// Returns whether the host needs no normalization, because it is an ordinary lowercase ASCII name or an IPv4 address
  /// in the standard dotted form.
  private static func isPlain(_ host: ArraySlice<UInt8>) -> Bool {
    guard host.allSatisfy(isNameByte) else { return false }
    let name = host.last == UInt8(ascii: ".") ? host.dropLast() : host
    let label = name.lastIndex(of: UInt8(ascii: ".")).map { name[($0 + 1)...] } ?? name
    guard let first = label.first else { return false }
    // If the last label does not start with a digit (0x30 is "0"), the host is a name. If it does, the host may be an
    // IPv4 address in an unusual form such as `0x7f.1`, so only the standard dotted form counts as plain.
    return first &- 0x30 > 9 || SocketAddress(ip: String(decoding: host, as: UTF8.self), port: 0) != nil
  }

  /// Returns whether the byte is a lowercase ASCII letter (from 0x61), a digit (from 0x30), or one of `.-_~`.
  private static func isNameByte(_ byte: UInt8) -> Bool {
    byte &- 0x61 < 26 || byte &- 0x30 < 10 || ".-_~".utf8.contains(byte)
  }

  private static func asciiHostUsingLibcurl(_ host: ArraySlice<UInt8>) throws(URLParseError) -> String {
    // libcurl converts internationalized names using the process's locale, which `Curl.start()` sets.
    if host.contains(where: { $0 >= 0x80 }) { Curl.start() }
    guard let url = curl_url() else { fatalError("libcurl has no memory for a URL") }
    defer { curl_url_cleanup(url) }
    var text: UnsafeMutablePointer<CChar>?  // libcurl allocates the string; it is freed below.
    var result = curl_url_set(url, CURLUPART_URL, "http://\(String(decoding: host, as: UTF8.self))/", 0)
    if result == CURLUE_OK { result = curl_url_get(url, CURLUPART_HOST, &text, UInt32(CURLU_PUNYCODE)) }
    defer { curl_free(text) }
    guard result == CURLUE_OK, let text else {
      throw .host(host, String(cString: curl_url_strerror(result)).lowercased())
    }
    return String(cString: text)
  }
}
