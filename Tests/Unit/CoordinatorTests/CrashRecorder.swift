import Batch
import Clockwork
import Foundation
import Loop
import Testing

@testable import Coordinator
@testable import Journals

/// Copies a data directory after each write, truncation and deletion, to capture every state that a crash could leave.
///
/// Guarded by: the loop's thread while a coordinator runs, and the test's thread afterward.
final class CrashRecorder: @unchecked Sendable {
  var isRecording = false
  private(set) var directories: [String] = []
  private let snapshotRoot = TemporaryDirectory()

  func store(in directory: JournalDirectory, on loop: EventLoop) throws -> any JournalStore {
    SerialStore(try FileStore(directory, on: loop, log: .silent)) { [self] in record(directory.path) }
  }

  func remove() { try? FileManager.default.removeItem(atPath: snapshotRoot.path) }

  private func record(_ path: String) {
    guard isRecording else { return }
    let copy = "\(snapshotRoot.path)/\(directories.count)"
    directories.append(copy)
    #expect(throws: Never.self) {
      try FileManager.default.createDirectory(atPath: copy, withIntermediateDirectories: false)
      // Other files may be half written, since they do not pass through the store.
      for name in ["format", "batches", "pools"] where FileManager.default.fileExists(atPath: "\(path)/\(name)") {
        try FileManager.default.copyItem(atPath: "\(path)/\(name)", toPath: "\(copy)/\(name)")
      }
    }
  }
}

/// Performs one operation at a time, and writes one log at a time. Guarded by: the loop's thread.
private final class SerialStore: JournalStore {
  private typealias Operation = (_ done: @escaping () -> Void) -> Void

  private let files: FileStore
  private let afterEach: () -> Void
  private var operations: [(run: Operation, then: () -> Void)] = []

  init(_ files: FileStore, afterEach: @escaping () -> Void) {
    self.files = files
    self.afterEach = afterEach
  }

  var directory: JournalDirectory { files.directory }
  var groupBytes: Int { files.groupBytes }
  var failure: JournalFailure? { files.failure }
  var onFailureChanged: () -> Void = {}

  func commit(_ group: [JournalWrite], in lane: CommitLane, _ then: @escaping ([JournalFailure?]) -> Void) {
    var outcomes: [JournalFailure?] = []
    for write in group {
      enqueue { [files] done in
        files.commit([write], in: lane) {
          outcomes += $0
          done()
        }
      } then: {
        if outcomes.count == group.count { then(outcomes) }
      }
    }
  }

  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) {
    enqueue({ [files] in files.truncate(log, at: offset, $0) }, then: then)
  }

  func drop(_ owner: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void) {
    enqueue({ [files] in files.drop(owner, leavesTombstone: leavesTombstone, $0) }, then: then)
  }

  func save(uptime: Int64) { files.save(uptime: uptime) }
  func close(_ then: @escaping () -> Void) { enqueue(files.close, then: then) }

  private func enqueue(_ operation: @escaping Operation, then: @escaping () -> Void) {
    operations.append((operation, then))
    if operations.count == 1 { runFirst() }
  }

  private func runFirst() {
    operations.first?.run { [self] in
      afterEach()
      let then = operations.removeFirst().then
      runFirst()
      then()
    }
  }
}
