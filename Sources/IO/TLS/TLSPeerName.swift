import COpenSSL
import Glibc

/// Host name verification: checks that a certificate is valid for the host that was dialed (RFC 9110, section 4.3.4).
enum TLSPeerName {
  /// The maximum number of names listed in an error message. A certificate may contain thousands.
  private static let maxReportedNames = 5

  /// Returns an error unless the certificate is valid for `host`.
  static func mismatch(of certificate: OpaquePointer?, for host: String) -> TLSFailure? {
    guard !isCovered(host, by: certificate) else { return nil }
    let names = names(in: certificate)
    let nameList =
      names.isEmpty
      ? "no host at all"
      : names.prefix(maxReportedNames).joined(separator: ", ")
        + (names.count > maxReportedNames ? " and \(names.count - maxReportedNames) more" : "")
    return TLSFailure(.certificate(X509_V_ERR_HOSTNAME_MISMATCH), "its certificate is for \(nameList), not for \(host)")
  }

  static func isIPAddress(_ host: String) -> Bool {
    var buffer = in6_addr()
    return inet_pton(AF_INET, host, &buffer) == 1 || inet_pton(AF_INET6, host, &buffer) == 1
  }

  private static func isCovered(_ host: String, by certificate: OpaquePointer?) -> Bool {
    if isIPAddress(host) {
      if X509_check_ip_asc(certificate, host, 0) == 1 { return true }
      // Hand-made certificates often have the IP address only in the common name. So check the common name if the
      // certificate has no subject alternative name (SAN) extension.
      return X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0
        && X509_check_host(certificate, host, host.utf8.count, UInt32(X509_CHECK_FLAG_NO_WILDCARDS), nil) == 1
    }
    // A trailing dot names the same host, but never appears in certificates.
    let name = host.hasSuffix(".") ? String(host.dropLast()) : host
    let flags = UInt32(X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS)
    return X509_check_host(certificate, name, name.utf8.count, flags, nil) == 1
  }

  private static func names(in certificate: OpaquePointer?) -> [String] {
    let names = alternativeNames(in: certificate)
    guard names.hasExtension else { return commonName(of: certificate).map { [$0] } ?? [] }
    return names.hosts
  }

  /// Returns the subject alternative names (SANs): DNS names and IP addresses in `hosts`, and URIs in `uris`.
  /// `hasExtension` is false if the certificate has no SAN extension.
  static func alternativeNames(in certificate: OpaquePointer?) -> (hasExtension: Bool, hosts: [String], uris: [String])
  {
    guard let list = X509_get_ext_d2i(certificate, NID_subject_alt_name, nil, nil) else { return (false, [], []) }
    let names = OpaquePointer(list)
    defer { shim_free_names(names) }
    var uris: [String] = []
    let hosts: [String] = (0..<shim_count_names(names)).compactMap { index in
      // A `GENERAL_NAME` holds a C union. Read it as a string only for these three types; other types, such as
      // otherName and directoryName, hold different structures.
      guard let name = shim_name(names, index), [GEN_DNS, GEN_IPADD, GEN_URI].contains(name.pointee.type) else {
        return nil
      }
      let string = shim_string_of(name).assumingMemoryBound(to: ASN1_STRING.self)
      // OpenSSL owns these bytes, which are valid until the list is freed.
      let bytes = UnsafeBufferPointer(start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string)))
      switch name.pointee.type {
      case GEN_DNS: return printable(bytes)
      case GEN_IPADD: return address(bytes)
      case GEN_URI:
        uris.append(printable(bytes, upTo: 512))
        return nil
      default: return nil
      }
    }
    return (true, hosts, uris)
  }

  static func commonName(of certificate: OpaquePointer?) -> String? {
    var text = [CChar](repeating: 0, count: 256)
    let subject = X509_get_subject_name(certificate)
    let count = X509_NAME_get_text_by_NID(subject, NID_commonName, &text, Int32(text.count))
    return count > 0 ? printable(text.prefix(Int(count)).map { UInt8(bitPattern: $0) }) : nil
  }

  /// Sanitizes untrusted text from a certificate: truncates it to `maxLength` bytes, and replaces each space, control
  /// or non-ASCII byte with `?`.
  private static func printable(_ bytes: some Collection<UInt8>, upTo maxLength: Int = 255) -> String {
    String(decoding: bytes.prefix(maxLength).map { $0 > 0x20 && $0 < 0x7f ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
  }

  /// Formats the 4 or 16 bytes of an IP address as text.
  private static func address(_ bytes: UnsafeBufferPointer<UInt8>) -> String? {
    guard bytes.count == 4 || bytes.count == 16 else { return nil }
    var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    let family = bytes.count == 4 ? AF_INET : AF_INET6
    return text.withUnsafeMutableBufferPointer { text in
      inet_ntop(family, bytes.baseAddress, text.baseAddress, socklen_t(text.count)).map { String(cString: $0) }
    }
  }
}
