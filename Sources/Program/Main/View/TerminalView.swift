import Job
import Messages

/// The view of a job without `--events`. It prints notices (messages, warnings and progress) to standard error, and
/// writes results in the requested format.
final class TerminalView: JobView {
  private let printer: NoticePrinter
  private let writer: ResultWriter?

  /// - Parameter writer: nil if results are not written as they arrive.
  init(_ writer: ResultWriter? = nil) {
    self.writer = writer
    printer = NoticePrinter(sharingWith: writer?.output)
  }

  var drawsProgress: Bool { printer.drawsProgress }
  var failure: JobError? { writer?.output.failure }
  var needsValidation: Bool { writer?.parsesLines ?? false }

  func show(_ notice: Notice) { printer.show(notice) }
  func add(_ result: ArraySlice<UInt8>) { writer?.add(result) }
  func flush() { writer?.flush() }

  @discardableResult func endResults() -> WarningCounts {
    writer?.end()
    return writer?.warnings ?? WarningCounts()
  }
}
