/// The authority of a URL, split into userinfo, host and port without normalization.
///
/// Splitting never fails, so it also finds the host of a URL that is invalid or contains template placeholders.
package struct URLAuthority {
  /// The bytes before the last `@`, or nil if there is no `@`.
  package let userInfo: ArraySlice<UInt8>?
  /// The host, including the brackets of an IPv6 address.
  package let host: ArraySlice<UInt8>
  /// The bytes after the host. In a valid URL they are empty or `:port`.
  private let afterHost: ArraySlice<UInt8>

  /// Splits the authority at the start of `text`.
  ///
  /// - Parameters:
  ///   - text: the part of a URL after its `//`.
  ///   - endsAtBackslash: whether a backslash ends the authority like a slash, as it does in `http` URLs.
  package init(_ text: ArraySlice<UInt8>, endsAtBackslash: Bool = true) {
    let bytes = text.span
    var hostStart = 0
    var hostEnd = Int?.none
    var end = 0
    scan: while end < bytes.count {
      switch bytes[end] {
      case Octet.slash, Octet.question, Octet.hash: break scan
      case Octet.backslash where endsAtBackslash: break scan
      case Octet.at:
        hostStart = end + 1
        hostEnd = nil
      case Octet.colon where bytes[hostStart] != UInt8(ascii: "["): hostEnd = hostEnd ?? end
      case UInt8(ascii: "]") where bytes[hostStart] == UInt8(ascii: "["): hostEnd = hostEnd ?? end + 1
      default: break
      }
      end += 1
    }
    let offset = text.startIndex
    userInfo = hostStart > 0 ? text[..<(offset + hostStart - 1)] : nil
    host = text[(offset + hostStart)..<(offset + (hostEnd ?? end))]
    afterHost = text[host.endIndex..<(offset + end)]
  }

  /// Splits the authority of a whole URL. Returns nil unless the first colon is followed by `//`.
  package init?(ofURL url: ArraySlice<UInt8>) {
    guard let colon = url.firstIndex(of: Octet.colon), colon + 2 < url.endIndex, url[colon + 1] == Octet.slash,
      url[colon + 2] == Octet.slash
    else { return nil }
    self.init(url[(colon + 3)...])
  }

  /// The index in the original text at which the authority ends.
  package var endIndex: Int { afterHost.endIndex }

  /// The port, or nil if it is missing or invalid.
  package var port: UInt16? {
    guard afterHost.first == Octet.colon else { return nil }
    return IPAddressText.number(afterHost.dropFirst(), radix: 10).flatMap(UInt16.init(exactly:))
  }

  /// Checks that the host is present and properly delimited, and that the port is valid. The userinfo and the
  /// characters within the host are not checked.
  ///
  /// - Parameters:
  ///   - needsHost: whether the URL's scheme requires a host. An authority with userinfo or a port always requires one.
  ///   - rest: the part of the URL after the authority. It is used only to add a hint to an error message.
  func validate(needsHost: Bool, before rest: ArraySlice<UInt8>) throws(URLParseError) {
    if host.first == UInt8(ascii: "[") {
      guard host.last == UInt8(ascii: "]") else {
        throw URLParseError(text: "its host has no closing bracket")
      }
      guard afterHost.isEmpty || afterHost.first == Octet.colon else {
        throw URLParseError(text: "something other than a port follows its IPv6 address")
      }
    } else if afterHost.dropFirst().contains(Octet.colon) {
      throw URLParseError(text: "its host has several colons; put an IPv6 address in brackets, as in [::1]:80")
    }
    if host.isEmpty, needsHost || userInfo != nil || !afterHost.isEmpty { throw URLParseError(text: "it has no host") }
    guard afterHost.count > 1, port == nil else { return }
    // In `http://ann:pass/word@host/`, the slash in the password ends the authority, so `pass` is parsed as the port.
    let hint = rest.contains(Octet.at) ? "; in a password, / ? and # are written %2F, %3F and %23" : ""
    throw URLParseError(text: "its port is not a number from 0 to 65535\(hint)")
  }
}
