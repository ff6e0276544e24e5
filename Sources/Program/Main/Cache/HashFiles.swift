import Loop

/// A directory of a cache whose files map one hash to another.
struct HashFiles: Sendable {
  let directory: String

  /// Nil unless the file holds a hash.
  subscript(name: String) -> String? {
    let text = File.text(at: "\(directory)/\(name)")
    return !text.isEmpty && text.allSatisfy(\.isHexDigit) ? text : nil
  }

  /// Writes nothing if the file has that hash already.
  func set(_ name: String, to hash: String) throws(FileError) {
    guard self[name] != hash else { return }
    try Directory.create(directory)
    try AtomicFile.write(Array(hash.utf8), to: "\(directory)/\(name)")
  }

  func remove(_ name: String) throws(FileError) { try Directory.removeFile("\(directory)/\(name)") }
}
