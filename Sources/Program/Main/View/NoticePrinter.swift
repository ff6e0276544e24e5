import Clockwork
import Job
import Loop

/// Prints notices (messages, warnings and progress) to standard error. If that is a terminal, messages appear above a
/// progress bar.
///
/// Guarded by: the loop's thread, on which the command runs.
final class NoticePrinter: NoticeView, @unchecked Sendable {
  let drawsProgress: Bool
  private var line = LiveLine()
  private var hasBar = false

  /// - Parameter output: the destination of the results. No progress bar is drawn if the results also go to the
  ///   terminal.
  init(sharingWith output: OutputFile? = nil) {
    drawsProgress = Terminal.errorIsTerminal && !(output?.isStandardOutput == true && Terminal.outputIsTerminal)
  }

  func show(_ notice: Notice) {
    switch notice {
    case .info(let text), .alert(let text), .caution(_, let text): say(text)
    case .warning(_, let text): say("warning: \(text)")
    case .progress(let bar, _, _) where drawsProgress:
      let width = Terminal.columns
      Terminal.draw(line.redraw(bar.line(width: width), width: width))
      hasBar = true
    case .progress(let bar, let isLogged, _): if isLogged { say("\(WallClock.now.rfc3339) \(bar.logText)") }
    case .progressEnded: eraseBar()
    }
  }

  private func say(_ text: String) {
    eraseBar()
    Terminal.say(text)
  }

  private func eraseBar() { if exchange(&hasBar, with: false) { Terminal.draw(line.erase(width: Terminal.columns)) } }
}
