import JSON
import Messages

/// `application/x-www-form-urlencoded`, as the URL Standard (WHATWG), section 5.2, writes it.
package enum FormBody {
  /// Returns the names and values of an object of strings, numbers and booleans. A list repeats its name for each
  /// element.
  ///
  /// - Parameter isQuery: whether the pairs are for a URL's query, where null omits the pair. In a form, null is an
  ///   empty value.
  static func pairs(
    _ argument: Argument, isQuery: Bool = false
  ) throws(ArgumentError) -> [(name: String, value: String)] {
    var pairs: [(name: String, value: String)] = []
    for (name, argument) in try argument.members() where !(isQuery && argument.value.isNull) {
      let values = argument.value.kind == .array ? try argument.elements() : [argument]
      for value in values { pairs.append((name, try text(value))) }
    }
    return pairs
  }

  package static func bytes(_ pairs: [(name: String, value: String)]) -> [UInt8] {
    var bytes: [UInt8] = []
    for (name, value) in pairs {
      if !bytes.isEmpty { bytes.append(UInt8(ascii: "&")) }
      append(name, to: &bytes)
      bytes.append(UInt8(ascii: "="))
      append(value, to: &bytes)
    }
    return bytes
  }

  static func text(_ argument: Argument) throws(ArgumentError) -> String {
    switch argument.value.kind {
    case .string: try argument.string()
    case .number, .bool: argument.value.text
    case .null: ""
    case .object, .array: throw argument.invalid("must be a string, a number or a boolean")
    }
  }

  private static func append(_ text: String, to bytes: inout [UInt8]) {
    let digits = Array("0123456789ABCDEF".utf8)
    for byte in text.utf8 {
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "*"), UInt8(ascii: "-"), UInt8(ascii: "."),
        UInt8(ascii: "_"):
        bytes.append(byte)
      case 0x20: bytes.append(UInt8(ascii: "+"))
      default: bytes += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
      }
    }
  }
}
