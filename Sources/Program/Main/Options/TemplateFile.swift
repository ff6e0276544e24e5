import Loop

/// Reads a template, a constant body or a scenario, which a flag names.
enum TemplateFile {
  /// The limit of a task.
  private static let maximumBytes = 1 << 20

  static func read<Problem: Error>(_ path: String, or problem: (_ cause: String, _ isTooLarge: Bool) -> Problem)
    throws(Problem) -> [UInt8]
  {
    let bytes: [UInt8]
    do { bytes = try File.contents(at: path, limit: maximumBytes + 1) } catch {
      throw problem(error.systemMessage, false)
    }
    guard bytes.count <= maximumBytes else { throw problem("it exceeds 1 MiB", true) }
    return bytes
  }
}
