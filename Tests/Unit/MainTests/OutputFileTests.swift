import Flags
import Glibc
import Job
import Testing

@testable import Main

@Suite struct OutputFileTests {
  private static func text(_ path: String) -> String? {
    guard let file = fopen(path, "r") else { return nil }
    defer { fclose(file) }
    var bytes = [UInt8](repeating: 0, count: 100)
    return String(decoding: bytes[..<fread(&bytes, 1, bytes.count, file)], as: UTF8.self)
  }

  private static func run(holding old: String?, _ body: (OutputFile) -> Void) throws -> String? {
    var name = Array("/tmp/ignareo-output-XXXXXX".utf8CString)
    let file = mkstemp(&name)
    let path = String(decoding: name.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    defer { unlink(path) }
    if let old { #expect(write(file, old, old.utf8.count) == old.utf8.count) } else { unlink(path) }
    close(file)
    do { body(try OutputFile(path)) }
    return text(path)
  }

  @Test("two commands do not write to one file at once")
  func inUse() throws {
    let path = "/tmp/ignareo-output-in-use-\(getpid())"
    do {
      let first = try OutputFile(path)
      #expect(throws: UsageError.self) { try OutputFile(path) }
      withExtendedLifetime(first) {}
    }
    _ = try OutputFile(path)
    _ = try OutputFile("/dev/null")
    #expect(Self.text(path) == nil)
  }

  @Test("the input file cannot be the output file, even under a different path")
  func ownInput() throws {
    let path = "/tmp/ignareo-output-input-\(getpid())"
    defer { unlink(path) }
    do {
      let file = try OutputFile(path)
      file.begin()
      file.write(Array("url\n".utf8))
      file.flush()
    }
    let input = try InputFile(path)
    #expect(throws: UsageError.self) { try OutputFile("/tmp/./ignareo-output-input-\(getpid())", distinctFrom: input) }
    _ = try OutputFile("/dev/null", distinctFrom: InputFile("/dev/null"))
    _ = try OutputFile(path, distinctFrom: InputFile(holding: [], name: "the command line"))
  }

  @Test("a file that another program has locked with flock, as a cron job may, can still be opened for output")
  func flocked() throws {
    let path = "/tmp/ignareo-output-flocked-\(getpid())"
    let holder = open(path, O_WRONLY | O_CREAT, 0o600)
    defer {
      close(holder)
      unlink(path)
    }
    #expect(flock(holder, LOCK_EX) == 0)
    _ = try OutputFile(path)
  }

  @Test("an existing file is unchanged until output begins, and no new file remains if there was no output")
  func kept() throws {
    #expect(try Self.run(holding: "old\n") { _ in } == "old\n")
    #expect(try Self.run(holding: nil) { _ in } == nil)
    for old in ["something longer\n", nil] {
      let new = try Self.run(holding: old) { output in
        output.begin()
        output.add(Array("new".utf8)[...])
        output.flush()
      }
      #expect(new == "new\n")
    }
  }
}
