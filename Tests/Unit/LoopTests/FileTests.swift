import Foundation
import Testing

@testable import Loop

@Suite("the file layer") final class FileTests {
  private let root: String

  init() throws { root = try ScratchDirectory.create() }

  deinit { Directory.removeTree(root) }

  private func permissions(_ path: String) throws -> Int? {
    try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
  }

  @Test("an atomic write replaces the whole file, with mode 0600, and leaves no temporary file")
  func replaced() throws {
    let path = "\(root)/file"
    for text in ["first", "", String(repeating: "longer than one page ", count: 10_000)] {
      #expect(try AtomicFile.write(Array(text.utf8), to: path) == .durable)
      #expect(try String(contentsOfFile: path, encoding: .utf8) == text)
    }
    #expect(try permissions(path) == 0o600)
    #expect(try FileManager.default.contentsOfDirectory(atPath: root) == ["file"])
  }

  @Test("an atomic write that is abandoned or fails keeps the old file and leaves no temporary file")
  func abandoned() throws {
    try AtomicFile.write([1], to: "\(root)/file")
    try AtomicFile(replacing: "\(root)/file").file.write([2])
    try Directory.create("\(root)/directory")
    #expect(throws: FileError("replace \(root)/directory", code: EISDIR)) {
      try AtomicFile.write([3], to: "\(self.root)/directory")
    }
    #expect(try File.contents(at: "\(root)/file") == [1])
    #expect(try Directory.names(in: root).sorted() == ["directory", "file"])
  }

  @Test("an error names the operation, the file and the cause")
  func errors() throws {
    let missing = #expect(throws: FileError.self) { try AtomicFile.write([1], to: "/nowhere/file") }
    #expect(missing?.text == "cannot create a temporary file for /nowhere/file: no such file or directory")
    let full = #expect(throws: FileError.self) { try File("/dev/full", .writeOnly).write([1]) }
    #expect(full?.code == ENOSPC && full?.systemMessage == "No space left on device")
    #expect(throws: FileError("read \(root)", code: EISDIR)) { try File.contents(at: self.root) }
    #expect(try File.openIfExists("\(root)/missing") == nil)
    #expect(throws: FileError.self) { try File.openIfExists("/dev/null/missing") }
  }

  @Test("short writes and reads continue to the end, also on a non-blocking pipe", arguments: [false, true])
  func pipes(isNonBlocking: Bool) throws {
    let path = "\(root)/pipe"
    #expect(mkfifo(path, 0o600) == 0)
    let bytes = (0..<300_000).map { UInt8(truncatingIfNeeded: $0) }
    Thread {
      guard let writer = try? File(path, .writeOnly) else { return }
      if isNonBlocking { _ = fcntl(writer.descriptor, F_SETFL, O_NONBLOCK) }
      try? writer.write(bytes[...])
    }.start()
    #expect(try File.contents(at: path) == bytes)
  }

  @Test("reads and writes at an offset stop only at the end of the file")
  func offsets() throws {
    let file = try File("\(root)/file", [.readWrite, .createNew])
    try file.write([9, 1, 2, 3][1...], at: 2)
    try file.writeUncached([4, 5], at: 5)
    #expect(try file.read(100, at: 1) == [0, 1, 2, 3, 4, 5])
    #expect(try File.contents(at: file.name, limit: 3) == [0, 0, 1])
  }

  @Test("syncIfSupported succeeds on a device that cannot be synced, whereas sync throws")
  func unsupportedSync() throws {
    let device = try File("/dev/null", .writeOnly)
    try device.syncIfSupported(.data)
    #expect(throws: FileError("sync /dev/null", code: EINVAL)) { try device.sync(.data) }
    // Like some network file systems, procfs cannot sync a directory.
    try Directory("/proc").sync()
  }

  @Test("missing parents are created, however the path is spelled", arguments: ["a/b", "a//b/", "a/./b//"])
  func parents(path: String) throws {
    #expect(try Directory.createWithParents("\(root)/\(path)").count == 2)
    #expect(try Directory.createWithParents("\(root)/\(path)").isEmpty)
    #expect(try [permissions("\(root)/a"), permissions("\(root)/a/b")] == [0o700, 0o700])
    #expect(throws: FileError("create the directory /dev/null/\(path)", code: ENOTDIR)) {
      try Directory.createWithParents("/dev/null/\(path)")
    }
  }

  @Test("an exclusive move does not overwrite an existing file")
  func exclusiveMove() throws {
    let directory = try Directory(root)
    try AtomicFile.write([1], to: "\(root)/a")
    try AtomicFile.write([2], to: "\(root)/b")
    #expect(try !Directory.move("\(root)/a", toNew: "b", in: directory))
    #expect(try Directory.move("\(root)/a", toNew: "c", in: directory))
    #expect(try ["b", "c"].map { try File.contents(at: "\(root)/\($0)") } == [[2], [1]])
    #expect(!Directory.exists("a", in: directory))
  }

  @Test("removing a tree does not follow symbolic links")
  func links() throws {
    try Directory.createWithParents("\(root)/tree/inner")
    try Directory.createWithParents("\(root)/kept/inner")
    #expect(symlink("\(root)/kept", "\(root)/tree/link") == 0)
    #expect(throws: FileError.self) { try Directory("\(self.root)/tree/link", followsLink: false) }
    Directory.removeTree("\(root)/tree")
    #expect(try Directory.names(in: root) == ["kept"] && Directory.names(in: "\(root)/kept") == ["inner"])
  }

  @Test("a lock from lockUntilReleased is still held after its file is closed")
  func lastingLock() throws {
    let path = "\(root)/lock"
    let lock = try File(path, [.readWrite, .create]).lockUntilReleased()
    defer { lock.release() }
    #expect(throws: FileError("lock \(path)", code: EWOULDBLOCK)) { try File(path).lock() }
    #expect(try File(path, .writeOnly).tryWriteLock())
  }
}
