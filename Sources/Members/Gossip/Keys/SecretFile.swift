package import Loop

/// A file that a member reads a key or a secret from.
package enum SecretFile {
  /// Warns of one that those may read or change who are neither its owner nor of its group.
  package static func check(_ path: String, log: Log) {
    guard let status = try? FileStatus(at: path), status.permissions & 0o006 != 0 else { return }
    log.warning(
      "key_file_open", ["file": path, "effect": "other users on this machine can read it", "try": "chmod 600"])
  }
}
