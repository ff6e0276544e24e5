import Job
import Messages

/// Displays a command's notices: log messages, warnings and progress reports.
protocol NoticeView: AnyObject, Sendable {
  /// Whether the view shows every progress update, so that frequent polling is worthwhile.
  var drawsProgress: Bool { get }
  func show(_ notice: Notice)
}

extension NoticeView {
  func inform(_ text: String) { show(.info(text)) }
  func alert(_ text: String) { show(.alert(text)) }
}

/// Shows the notices and results of a job, to a person or to a program.
protocol JobView: NoticeView, ResultSink {
  /// The output error after which the view accepts no more results, or nil.
  var failure: JobError? { get }
  /// Whether each result must be validated as JSON first.
  var needsValidation: Bool { get }

  /// Finishes the output. Call it after the last result.
  ///
  /// - Returns: warnings about data that the results lack, such as a selector that matched nothing.
  @discardableResult func endResults() -> WarningCounts
}
