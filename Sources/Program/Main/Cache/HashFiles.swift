import Loop

/// A small on-disk map inside the response cache. Each file's name is a key and its content is the value; both are
/// hexadecimal hashes.
struct HashFiles: Sendable {
  let directory: String

  /// The hash stored under `name`, or nil if the file is missing or does not contain a hash.
  subscript(name: String) -> String? {
    let text = File.text(at: "\(directory)/\(name)")
    return !text.isEmpty && text.allSatisfy(\.isHexDigit) ? text : nil
  }

  /// Stores `hash` under `name`. Skips the write if the file already contains that hash.
  func set(_ name: String, to hash: String) throws(FileError) {
    guard self[name] != hash else { return }
    try Directory.create(directory)
    try AtomicFile.write(Array(hash.utf8), to: "\(directory)/\(name)")
  }

  func remove(_ name: String) throws(FileError) { try Directory.removeFile("\(directory)/\(name)") }
}
