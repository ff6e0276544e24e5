import Clockwork
import Glibc
import JSON
import Loop
import Messages

/// The secrets of running batches: in memory, and apart from the journal in a file each, which only the owner can read.
///
/// Guarded by: the loop's thread.
final class SecretStore: @unchecked Sendable {
  private let loop: EventLoop
  private let log: Log
  /// Nil if secrets never reach the disk.
  private let directory: String?
  /// Orders the writes and deletions of one file.
  private lazy var disk = try? SideThread("secrets")
  private var secrets: [UUIDv7: Secrets] = [:]

  init(directory: String? = nil, on loop: EventLoop, log: Log) {
    (self.directory, self.loop, self.log) = (directory, loop, log)
  }

  subscript(batch: UUIDv7) -> Secrets? { secrets[batch] }

  /// Replaces a batch's secrets.
  ///
  /// - Parameter completion: gets why they could not be made durable, in which case nothing has changed.
  func store(_ new: Secrets, for batch: UUIDv7, completion: @escaping (_ failure: String?) -> Void) {
    guard !new.isEmpty else { return completion(nil) }
    let old = secrets.updateValue(new, forKey: batch)
    guard let directory else { return completion(nil) }
    let finish = { [self] (failure: String?) in
      if failure != nil, secrets[batch] == new { secrets[batch] = old }
      completion(failure)
    }
    guard let disk else { return finish("no thread is available to write them") }
    disk.run(
      on: loop,
      {
        mkdir(directory, 0o700)
        do throws(LoopError) {
          _ = try FileReplacement.write(Array(new.json.bytes), to: "\(directory)/\(batch.text)")
        } catch {
          return "\(error)"
        }
        return nil
      }, then: finish)
  }

  func erase(_ batch: UUIDv7) {
    guard secrets.removeValue(forKey: batch) != nil, let path = directory.map({ "\($0)/\(batch.text)" }) else { return }
    disk?.run(on: loop, { unlink(path) == 0 || errno == ENOENT }) { [log] isErased in
      if !isErased { log.error("secrets_not_erased", ["path": path, "effect": "the next start tries again"]) }
    }
  }

  /// Reads the secrets of these batches, and deletes all other files. Blocks, so call it only while starting.
  func restore(_ running: Set<UUIDv7>) {
    guard let directory else { return }
    for name in DirectoryListing.names(in: directory) {
      guard let batch = UUIDv7(name), running.contains(batch) else {
        unlink("\(directory)/\(name)")
        continue
      }
      let bytes = KernelFile.bytes(at: "\(directory)/\(name)", upTo: 8 * Secrets.maximumBytes) ?? []
      secrets[batch] = (try? JSONValue.parse(bytes)).flatMap { try? Secrets(json: $0) }
    }
  }
}
