package import JSON

/// Code that a client uploads ("ships") with a batch. The batch's tasks refer to the code by its SHA-256.
package struct ShippedCode: Sendable {
  /// The task type that runs the code. Only nodes started with `--python` support it.
  package static let taskType = "python.call"
  package static let maxBytes = 16 << 20
  /// The maximum number and total size of the code files that one batch can store.
  package static let batchLimit = (count: 1_000, bytes: 64 << 20)

  /// The SHA-256 of the code, in lowercase hexadecimal.
  package let hash: String
  package let bytes: [UInt8]

  package init(hash: String, bytes: [UInt8]) {
    self.hash = hash
    self.bytes = bytes
  }

  /// Returns whether `text` is a SHA-256 in lowercase hexadecimal. The check must be strict, because a node uses hashes
  /// as file names.
  package static func isHash(_ text: String) -> Bool {
    text.utf8.count == 64 && text.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x66).contains($0) }
  }

  /// Returns the hashes of the uploaded files that the arguments of a `python.call` task refer to. The `code` argument
  /// is the hash of the program. The `attachment` argument is the hash of a pickled function that is too large to
  /// include in the task.
  package static func hashes(in arguments: JSONValue) -> [String] {
    var hashes: [String] = []
    arguments.forEachMember { key, value in
      if key == "code" || key == "attachment", let text = value.string, isHash(text) { hashes.append(text) }
    }
    return hashes
  }
}
