package import JSON

/// A worker's report on an attempt, whatever its outcome: the member `worker` of a result.
///
/// A class, so that the many results without one pay one pointer for it.
package final class WorkerReport: Sendable {
  /// The last lines that the task has printed.
  package let output: String?
  /// A fingerprint of the code that ran it.
  package let source: String?

  /// Nil if there is nothing to report.
  package init?(output: String?, source: String?) {
    guard output != nil || source != nil else { return nil }
    (self.output, self.source) = (output, source)
  }

  convenience init?(json: JSONValue) { self.init(output: json["output"]?.string, source: json["source"]?.string) }

  package var byteCount: Int { (output?.utf8.count ?? 0) + (source?.utf8.count ?? 0) }

  /// As a member of an object.
  package func write(into object: inout JSONWriter) {
    object.object("worker") {
      $0.member("output", ifPresent: output)
      $0.member("source", ifPresent: source)
    }
  }
}
