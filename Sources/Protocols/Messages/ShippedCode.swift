package import JSON

/// Code that a client stores with its batch, and that the batch's tasks name by its SHA-256.
package struct ShippedCode: Sendable {
  /// The task type that runs it. Only nodes with `--python` have it.
  package static let taskType = "python.call"
  package static let byteLimit = 16 << 20
  /// The most code that one batch stores.
  package static let batchLimit = (count: 1_000, bytes: 64 << 20)

  /// In lower-case hexadecimal.
  package let hash: String
  package let bytes: [UInt8]

  package init(hash: String, bytes: [UInt8]) { (self.hash, self.bytes) = (hash, bytes) }

  /// A node uses hashes as file names, so nothing else may pass.
  package static func isHash(_ text: String) -> Bool {
    text.utf8.count == 64 && text.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x66).contains($0) }
  }

  /// The hashes in the arguments of a `taskType` task: the program, and a pickled function if it is large.
  package static func hashes(in arguments: JSONValue) -> [String] {
    var hashes: [String] = []
    arguments.forEachMember { key, value in
      if key == "code" || key == "attachment", let text = value.string, isHash(text) { hashes.append(text) }
    }
    return hashes
  }
}
