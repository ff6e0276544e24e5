import Job
import Messages

protocol NoticeView: AnyObject, Sendable {
  /// Whether it shows each change of progress, which is then worth polling often.
  var drawsProgress: Bool { get }
  func show(_ notice: Notice)
}

extension NoticeView {
  func inform(_ text: String) { show(.info(text)) }
  func alert(_ text: String) { show(.alert(text)) }
}

/// Shows the notices and results of a job, to a person or to a program.
protocol JobView: NoticeView, ResultSink {
  /// Why it takes no more results.
  var failure: JobError? { get }
  /// Whether each result must be validated as JSON first.
  var needsValidation: Bool { get }

  /// Call it after the last result.
  ///
  /// - Returns: what the results lack.
  @discardableResult func endResults() -> WarningCounts
}
