/// The value of a W3C Trace Context `traceparent` header: version `00`, trace ID, parent ID and flags.
package struct TraceParent: Sendable, Equatable {
  package static let field = "traceparent"

  /// The 55-character value: `00-`, 32 hexadecimal digits of trace ID, `-`, 16 of parent ID, `-`, and 2 of flags.
  package let text: String
  /// The trace ID, which identifies the trace in logs.
  package var traceID: String { String(text.dropFirst(3).prefix(32)) }

  /// Parses a header value; returns nil if it is invalid. If the version is later than `00`, the fields that version
  /// `00` defines are parsed and the rest is ignored (W3C Trace Context, section 3.2.4).
  package init?(_ value: String) {
    let bytes = Array(value.utf8.prefix(56))
    let isLonger = bytes.count > 55
    guard bytes.count >= 55, [2, 35, 52].allSatisfy({ bytes[$0] == UInt8(ascii: "-") }),
      !isLonger || bytes[55] == UInt8(ascii: "-")
    else { return nil }
    let parts = [bytes[0..<2], bytes[3..<35], bytes[36..<52], bytes[53..<55]]
    let isHex = parts.allSatisfy { part in
      part.allSatisfy { 0x30...0x39 ~= $0 || 0x61...0x66 ~= $0 }
    }
    let isZero = parts[1...2].contains { part in part.allSatisfy { $0 == UInt8(ascii: "0") } }
    let version = parts[0]
    guard isHex, !isZero, !version.elementsEqual("ff".utf8), !(isLonger && version.elementsEqual("00".utf8)) else {
      return nil
    }
    text = "00" + String(decoding: bytes[2..<55], as: UTF8.self)
  }

  /// Returns the header value for an outgoing request, which is a new span in the same trace.
  ///
  /// - Parameter spanID: The span ID, sent as the parent ID. It must be unique and nonzero.
  package func headerValue(_ spanID: UInt64) -> String {
    let digits = String(spanID, radix: 16)
    let padded = String(repeating: "0", count: 16 - digits.count) + digits
    return text.prefix(36) + padded + text.suffix(3)
  }
}
