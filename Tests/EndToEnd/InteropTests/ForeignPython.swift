import Foundation
import Testing

/// Runs the Python scripts in `Tests/EndToEnd/Interop`, which test Ignareo against third-party libraries. It uses
/// Debian's Python, because another installation may lack the Debian packages that the scripts need.
enum ForeignPython {
  private static let python = URL(filePath: "/usr/bin/python3")
  private static let scriptDirectory = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .appending(path: "Interop")

  /// Whether a Python module can be imported. `Tests/run --all` installs the required packages.
  static func has(_ module: String) async -> Bool {
    guard FileManager.default.isExecutableFile(atPath: python.path) else { return false }
    return (try? await run(["-c", "import \(module)"]))?.status == 0
  }

  /// - Parameter script: the script's path, relative to `Tests/EndToEnd/Interop`.
  static func run(
    script: String, _ arguments: String...
  ) async throws -> (status: Int32, output: String) {
    try await run([scriptDirectory.appending(path: script).path(percentEncoded: false)] + arguments)
  }

  private static func run(_ arguments: [String]) async throws -> (status: Int32, output: String) {
    let process = Process()
    process.executableURL = python
    process.arguments = arguments
    let file = FileManager.default.temporaryDirectory.appending(path: "ignareo-python-\(UUID())")
    try Data().write(to: file)
    defer { try? FileManager.default.removeItem(at: file) }
    // Send the output to a file, because the script would block once an unread pipe filled up.
    process.standardOutput = try FileHandle(forWritingTo: file)
    let status = try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Int32, any Error>) in
      process.terminationHandler = { continuation.resume(returning: $0.terminationStatus) }
      do { try process.run() } catch { continuation.resume(throwing: error) }
    }
    return (status, try String(contentsOf: file, encoding: .utf8))
  }
}
