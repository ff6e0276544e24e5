import Loop

/// Writes a key file anew, so that a restart has the keys of today: all of it or nothing, on disk before anybody is
/// told, and readable by its owner alone.
enum KeyFileWriter {
  /// As the blocking one, on a thread of its own, since a disk keeps its writer waiting.
  static func write(_ keyring: Keyring, to path: String, on loop: EventLoop) async throws -> AtomicFile.Outcome {
    try await BlockingCall.run("key file", on: loop) { Result { try write(keyring, to: path) } }.get()
  }

  /// Blocks.
  static func write(_ keyring: Keyring, to path: String) throws(FileError) -> AtomicFile.Outcome {
    // A link stays a link: the file that it leads to is written.
    try AtomicFile.write(Array(keyring.fileText.utf8), to: Directory.resolve(path))
  }
}

extension Keyring {
  package var fileText: String {
    "# The first key encrypts, all decrypt. Written by `ignareo keys`.\n" + keys.map { $0.base64 + "\n" }.joined()
  }
}
