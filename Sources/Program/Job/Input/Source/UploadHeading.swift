import Fetch
import JSON
import Tables

/// Decides whether a table's first line is a heading or a data row, in a job that uploads the files that its rows name.
/// The output of `find` has no heading, but its first path looks like one.
enum UploadHeading {
  /// No cell names a file to upload.
  case unrelated
  /// The first line is a heading.
  case heading
  /// The first line is data, because it names an existing regular file.
  case data
  /// The first line's path resembles the next row's, but the file is missing, or cannot be checked because it is on a
  /// cluster's nodes.
  case doubtful(path: String)

  /// - Parameters:
  ///   - canUpload: checks whether a file can be uploaded; nil on a cluster.
  ///   - maker: starts to read the file with the given options.
  init(_ options: TaskMaker.Options, canUpload: ((StoredFile) -> Bool)?, maker: (TaskMaker.Options) -> TaskMaker?) {
    let template = TaskLayers(defaults: options.defaults, overrides: options.overrides)
      .applied(to: options.template?.value ?? .object { $0.member("task", "http") })
    let patterns = StoredFile.all(inTask: template)
    var trial = options
    trial.hasNoHeadings = true
    trial.returnsTasksSingly = true
    trial.skipsInvalid = true
    self = .unrelated
    guard !patterns.isEmpty, var maker = maker(trial) else { return }
    func nextUploads() -> [StoredFile] {
      (try? maker.next()).flatMap { try? JSONValue.parse($0) }.map(StoredFile.all(inTask:)) ?? []
    }
    let first = nextUploads()
    let second = nextUploads()
    // Ignore fixed paths that every row uploads, because they say nothing about the first line.
    let fromCells = (0..<min(first.count, patterns.count)).filter { first[$0].path != patterns[$0].path }
    if let canUpload, fromCells.contains(where: { canUpload(first[$0]) }) {
      self = .data
    } else if let index = fromCells.first, index < second.count,
      Self.isPath(first[index].path, like: second[index].path, from: patterns[index].path)
    {
      self = .doubtful(path: first[index].path)
    } else if !fromCells.isEmpty {
      self = .heading
    }
  }

  /// Whether two paths, made by filling cells into `pattern`, have the same directory or extension. The fixed text of
  /// the pattern does not count.
  private static func isPath(_ path: String, like next: String, from pattern: String) -> Bool {
    let literal = pattern.prefix { $0 != "{" }.count
    func directory(_ path: String) -> Substring? { path.dropFirst(literal).split(separator: "/").dropLast().first }
    func suffix(_ path: String) -> Substring? { path.split(separator: ".").dropFirst().last }
    return directory(path) != nil && directory(path) == directory(next)
      || pattern.hasSuffix("}}") && suffix(path) != nil && suffix(path) == suffix(next)
  }
}
