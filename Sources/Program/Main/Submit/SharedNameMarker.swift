import JSON
import Job

/// Marks the download tasks of a submission whose files may get the same name. Nodes with local storage cannot see each
/// other's files, so the tasks themselves must say which names are shared.
///
/// Guarded by: the loop's thread, on which the command runs.
final class SharedNameMarker: @unchecked Sendable {
  /// Warns about shared names, and determines whether the marks are needed.
  private let preflight: Preflight
  private var names = DownloadNames()

  init(_ preflight: Preflight) { self.preflight = preflight }

  /// Marks the tasks in one chunk of NDJSON. Earlier chunks were already sent, so their downloads stay unmarked.
  func marking(lines piece: [UInt8]) -> [UInt8] {
    let lines = piece.split(separator: 0x0a)
    guard let tasks = marked(lines.map { try? JSONValue.parse($0) }) else { return piece }
    return zip(tasks, lines).flatMap { ($0?.bytes ?? $1) + [0x0a] }
  }

  func marking(document body: [UInt8]) -> [UInt8] {
    guard let document = try? JSONValue.parse(body), let originals = document["tasks"]?.elements,
      let tasks = marked(originals)
    else { return body }
    var list = JSONWriter()
    list.array { for (task, original) in zip(tasks, originals) { $0.raw((task ?? original).bytes) } }
    return Array(document.setting("tasks", to: JSONValue(trusted: list.bytes[...])).bytes)
  }

  /// - Returns: for each position, the marked task, or nil if that task is unchanged. Nil if no marking is needed.
  private func marked(_ tasks: [JSONValue?]) -> [JSONValue?]? {
    for case let task? in tasks { names.add(task) }
    guard preflight.check(names) else { return nil }
    return tasks.map { $0.flatMap(names.marked) }
  }
}
