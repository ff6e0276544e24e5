/// A parsed query string or `application/x-www-form-urlencoded` body: `name=value` pairs separated by `&`. Names and
/// values are percent-decoded, and `+` is decoded as a space.
package struct Query: Sendable, Equatable {
  package struct Item: Sendable, Equatable {
    package let name: String
    /// The value; empty if the pair has no `=`.
    package let value: String

    package init(name: String, value: String) {
      self.name = name
      self.value = value
    }
  }

  package var items: [Item]

  package init(items: [Item] = []) { self.items = items }

  package init(_ bytes: some Collection<UInt8>) {
    items = bytes.split(separator: UInt8(ascii: "&")).map { pair in
      let equals = pair.firstIndex(of: Octet.equals) ?? pair.endIndex
      return Item(name: Self.text(pair[..<equals]), value: Self.text(pair[equals...].dropFirst()))
    }
  }

  /// The value of the first item called `name`.
  package subscript(name: String) -> String? { items.first { $0.name == name }?.value }

  /// Returns the values of all items called `name`, in order.
  package func values(_ name: String) -> [String] { items.filter { $0.name == name }.map(\.value) }

  /// The percent-encoded query string, without a leading question mark.
  package var encoded: String {
    items.map { "\(PercentEncoding.encoded($0.name))=\(PercentEncoding.encoded($0.value))" }.joined(separator: "&")
  }

  /// Returns the percent-decoded form of a name or value.
  private static func text(_ bytes: some Collection<UInt8>) -> String {
    guard bytes.contains(where: { $0 == Octet.percent || $0 == Octet.plus }) else {
      return String(decoding: bytes, as: UTF8.self)
    }
    return String(decoding: PercentEncoding.decoded(bytes, plusIsSpace: true), as: UTF8.self)
  }
}
