/// A parser for libpq's password file (`~/.pgpass`): lines of `host:port:database:user:password`, in which `*` matches
/// any value.
enum PasswordFile {
  /// Returns the password from the first line that matches `values`: the host, port, database and user.
  static func password(in file: [UInt8], for values: [String]) -> [UInt8]? {
    for line in file.split(whereSeparator: "\r\n".utf8.contains) where line.first != UInt8(ascii: "#") {
      let fields = line.split(atUnescaped: [UInt8(ascii: ":")])
      let matches = zip(fields, values).allSatisfy { $0.elementsEqual("*".utf8) || $0.elementsEqual($1.utf8) }
      if matches, fields.count > values.count { return fields[values.count] }
    }
    return nil
  }
}

extension Sequence<UInt8> {
  /// Splits at each unescaped separator, and unescapes the fields. A backslash escapes the next byte, as in libpq's
  /// password file and in its `options` connection parameter.
  func split(atUnescaped separators: [UInt8]) -> [[UInt8]] {
    var fields: [[UInt8]] = [[]]
    var bytes: Iterator = makeIterator()
    while let byte = bytes.next() {
      if separators.contains(byte) {
        fields.append([])
      } else {
        fields[fields.count - 1].append(byte == UInt8(ascii: "\\") ? bytes.next() ?? byte : byte)
      }
    }
    return fields
  }
}
