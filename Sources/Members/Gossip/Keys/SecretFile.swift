package import Loop

/// A permission check for files that contain keys or other secrets.
package enum SecretFile {
  /// Logs a warning if the file is world-readable or world-writable.
  package static func warnIfWorldAccessible(_ path: String, log: Log) {
    guard let status = try? FileStatus(at: path), status.permissions & 0o006 != 0 else { return }
    log.warning(
      "key_file_open", ["file": path, "effect": "other users on this machine can read it", "try": "chmod 600"])
  }
}
