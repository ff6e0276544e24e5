import HTTP
import Job

/// The default name for the batches of a job (`ignareo run`), used when `--name` is not given.
enum JobName {
  /// The coordinator allows 256 bytes, and a Unicode scalar takes up to 4 bytes in UTF-8.
  private static let maxScalars = 64

  /// The base name of the output file, or else of the input file, or else the host of the first URL.
  static func of(_ submit: SubmitPlan) -> String? {
    // If the input is URLs, `file` is the first URL. Use only its host, because its path and query may hold a secret.
    let source = submit.source.urls.first.map { ParsedURL($0)?.host } ?? submit.source.file.flatMap(Self.baseName)
    guard let name = submit.output.path.flatMap(Self.baseName) ?? source, !name.isEmpty else { return nil }
    return String(name.unicodeScalars.prefix(Self.maxScalars))
  }

  /// Nil for the standard streams and for the pipes of a shell, whose names say nothing about the job.
  private static func baseName(_ path: String) -> String? {
    guard path != "-", let last = path.split(separator: "/").last else { return nil }
    let isStream = ["/dev/std", "/dev/null", "/dev/fd/", "/proc/self/fd/"].contains(where: path.hasPrefix)
    return isStream ? nil : String(last)
  }
}
