import Clockwork
import Loop
import Messages

/// Stores each batch's secrets in a separate file that only the file's owner can read.
///
/// Guarded by: the loop's thread.
final class SecretFiles: SecretVault {
  private let directory: String
  private let loop: EventLoop
  private let log: Log
  /// A single thread for all disk I/O, so that the writes and deletions of a file happen in order.
  private lazy var disk = try? BackgroundThread("secrets")

  init(directory: String, on loop: EventLoop, log: Log) {
    self.directory = directory
    self.loop = loop
    self.log = log
  }

  func write(_ json: [UInt8], for batch: UUIDv7, completion: @escaping (VaultFailure?) -> Void) {
    guard let disk else { return completion(.disk("no thread is available to write them")) }
    disk.run(
      on: loop,
      { [directory] in
        _ = try? Directory.create(directory)
        do throws(FileError) { try AtomicFile.write(json, to: "\(directory)/\(batch.text)") } catch {
          return .disk("\(error)")
        }
        return nil
      }, then: completion)
  }

  func erase(_ batch: UUIDv7) {
    let path = "\(directory)/\(batch.text)"
    disk?.run(on: loop, { (try? Directory.removeFile(path)) != nil }) { [log] isErased in
      if !isErased { log.error("secrets_not_erased", ["path": path, "effect": "the next start tries again"]) }
    }
  }

  /// Returns the secrets of the running batches, and deletes all other files. Blocks.
  func load(_ running: Set<UUIDv7>) -> [UUIDv7: [UInt8]] {
    var secretsByBatch: [UUIDv7: [UInt8]] = [:]
    for name in (try? Directory.names(in: directory)) ?? [] {
      guard let batch = UUIDv7(name), running.contains(batch) else {
        try? Directory.removeFile("\(directory)/\(name)")
        continue
      }
      secretsByBatch[batch] = try? File.contents(at: "\(directory)/\(name)", limit: 8 * Secrets.maximumBytes)
    }
    return secretsByBatch
  }
}
