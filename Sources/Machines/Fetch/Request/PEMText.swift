import Digests
import HTTP
import Messages

/// Validates PEM certificates and keys in a task argument, as far as is possible before a connection uses them. It also
/// restores the line breaks that OpenSSL requires, which the text may have lost in an environment variable or a folded
/// document.
enum PEMText {
  private struct Block {
    let label: String
    let bytes: [UInt8]

    var isCertificate: Bool { label.hasSuffix("CERTIFICATE") }
    var isKey: Bool { label.hasSuffix("PRIVATE KEY") }

    var text: String {
      let base64 = Array(Base64.encode(bytes).utf8)
      let lines = stride(from: 0, to: base64.count, by: 64).map {
        String(decoding: base64[$0..<min($0 + 64, base64.count)], as: UTF8.self)
      }
      return "-----BEGIN \(label)-----\n\(lines.joined(separator: "\n"))\n-----END \(label)-----\n"
    }
  }

  static func caCertificates(_ argument: Argument) throws(ArgumentError) -> String {
    let blocks = try blocks(argument).filter(\.isCertificate)
    guard !blocks.isEmpty else { throw argument.invalid("contains no certificate") }
    return blocks.map(\.text).joined()
  }

  static func clientCertificate(_ argument: Argument) throws(ArgumentError) -> String {
    let blocks = try blocks(argument).filter { $0.isCertificate || $0.isKey }
    guard blocks.contains(where: \.isCertificate), blocks.contains(where: \.isKey) else {
      throw argument.invalid("must contain a certificate followed by its private key")
    }
    guard !blocks.contains(where: { $0.label.contains("ENCRYPTED") }) else { throw encrypted(argument) }
    return blocks.map(\.text).joined()
  }

  private static func encrypted(_ argument: Argument) -> ArgumentError {
    argument.invalid(
      "has a passphrase-protected key, which is not supported; decrypt it with `openssl pkey -in FILE`")
  }

  private static func blocks(_ argument: Argument) throws(ArgumentError) -> [Block] {
    let text = try argument.string().replacing("\\n", with: "\n")
    var blocks: [Block] = []
    var remaining = text[...]
    while let begin = remaining.firstRange(of: "-----BEGIN ") {
      remaining = remaining[begin.upperBound...]
      guard let labelEnd = remaining.firstRange(of: "-----"),
        let end = remaining[labelEnd.upperBound...].firstRange(of: "-----END ")
      else {
        throw argument.invalid("has a PEM block without an -----END line")
      }
      let label = String(remaining[..<labelEnd.lowerBound])
      let content = remaining[labelEnd.upperBound..<end.lowerBound]
      if content.contains("ENCRYPTED") { throw encrypted(argument) }
      let block = Block(label: label, bytes: Base64Text.bytes(content.utf8) ?? [])
      // Certificates and keys are DER sequences (tag 0x30). Other blocks, such as a key's curve parameters or usage,
      // need not be.
      guard block.bytes.first == 0x30 || !(block.isCertificate || block.isKey) else {
        throw argument.invalid("has corrupt data in PEM block \(blocks.count + 1)")
      }
      blocks.append(block)
      remaining = remaining[end.upperBound...]
    }
    guard !blocks.isEmpty else {
      throw argument.invalid("must be PEM text, starting with -----BEGIN, not a file name")
    }
    return blocks
  }
}
