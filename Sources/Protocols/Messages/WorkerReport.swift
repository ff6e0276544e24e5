package import JSON

/// Diagnostics from the worker (an external program) that ran a task: the `worker` member of a result. Both successful
/// and failed tasks can have a report.
///
/// This is a class so that it costs only one pointer in the many results that have no report.
package final class WorkerReport: Sendable {
  /// The last lines that the task printed.
  package let output: String?
  /// A fingerprint of the code that ran the task.
  package let source: String?

  /// Returns nil if there is nothing to report.
  package init?(output: String?, source: String?) {
    guard output != nil || source != nil else { return nil }
    self.output = output
    self.source = source
  }

  convenience init?(json: JSONValue) { self.init(output: json["output"]?.string, source: json["source"]?.string) }

  package var byteCount: Int { (output?.utf8.count ?? 0) + (source?.utf8.count ?? 0) }

  /// Writes the `worker` member into an open object.
  package func write(into object: inout JSONWriter) {
    object.object("worker") {
      $0.member("output", ifPresent: output)
      $0.member("source", ifPresent: source)
    }
  }
}
