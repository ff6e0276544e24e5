import Clockwork
import Job
import Loop

/// Prints notices to standard error, above a progress bar if that is a terminal.
///
/// Guarded by: the loop's thread, on which the command runs.
final class NoticePrinter: NoticeView, @unchecked Sendable {
  let drawsProgress: Bool
  private var line = LiveLine()
  private var hasBar = false

  /// - Parameter output: where results are written meanwhile. They cannot share a terminal with a bar.
  init(sharingWith output: OutputFile? = nil) {
    drawsProgress = Terminal.errorIsTerminal && !(output?.isStandardOutput == true && Terminal.outputIsTerminal)
  }

  func show(_ notice: Notice) {
    switch notice {
    case .info(let text), .alert(let text), .doubt(_, let text): say(text)
    case .warning(_, let text): say("warning: \(text)")
    case .progress(let bar, _, _) where drawsProgress:
      let width = Terminal.columns
      Terminal.draw(line.redraw(bar.line(width: width), width: width))
      hasBar = true
    case .progress(let bar, let isLogged, _): if isLogged { say("\(WallClock.now.rfc3339) \(bar.words)") }
    case .progressEnded: eraseBar()
    }
  }

  private func say(_ text: String) {
    eraseBar()
    Terminal.say(text)
  }

  private func eraseBar() { if exchange(&hasBar, with: false) { Terminal.draw(line.erase(width: Terminal.columns)) } }
}
