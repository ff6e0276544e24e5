import Glibc

/// Reads a file whose content goes into every task.
enum TemplateFile {
  /// That of a task.
  private static let maximumBytes = 1 << 20

  static func read<Problem: Error>(_ path: String, or problem: (_ cause: String, _ isTooLarge: Bool) -> Problem)
    throws(Problem) -> [UInt8]
  {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    defer { if descriptor >= 0 { close(descriptor) } }
    var bytes: [UInt8] = []
    while descriptor >= 0, bytes.count <= maximumBytes {
      var got = 0
      bytes += [UInt8](unsafeUninitializedCapacity: 64 << 10) { buffer, count in
        got = Glibc.read(descriptor, buffer.baseAddress, buffer.count)
        count = max(0, got)
      }
      if got == 0 { return bytes }
      if got < 0 { break }
    }
    let isTooLarge = bytes.count > maximumBytes
    throw problem(isTooLarge ? "it exceeds 1 MiB" : String(cString: strerror(errno)), isTooLarge)
  }
}
