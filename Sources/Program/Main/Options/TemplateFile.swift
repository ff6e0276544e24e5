import Loop

/// Reads a small file that a flag names, such as a task template, a request body or a simulation scenario.
enum TemplateFile {
  /// The size limit, which equals the maximum size of a task.
  private static let maxBytes = 1 << 20

  static func read<Problem: Error>(_ path: String, or makeError: (_ cause: String, _ isTooLarge: Bool) -> Problem)
    throws(Problem) -> [UInt8]
  {
    let bytes: [UInt8]
    do { bytes = try File.contents(at: path, limit: maxBytes + 1) } catch {
      throw makeError(error.systemMessage, false)
    }
    guard bytes.count <= maxBytes else { throw makeError("it exceeds 1 MiB", true) }
    return bytes
  }
}
