import Glibc
import Loop

/// The whole terminal, drawn over and over, with what stood there before back at the end.
///
/// Guarded by: the loop's thread.
final class Screen: @unchecked Sendable {
  private let settings: termios?
  private var keys: Watch?

  /// - Parameter pressed: told of each key, where there are any.
  init(on loop: EventLoop, pressed: @escaping (UInt8) -> Void) {
    var before = termios()
    settings = tcgetattr(STDIN_FILENO, &before) == 0 ? before : nil
    if settings != nil {
      // Each key at once, and not shown; Ctrl-C is a signal still.
      var raw = before
      raw.c_lflag &= ~tcflag_t(ICANON | ECHO)
      tcsetattr(STDIN_FILENO, TCSANOW, &raw)
      keys = try? loop.watch(STDIN_FILENO, .read) { _ in
        var key: UInt8 = 0
        if read(STDIN_FILENO, &key, 1) == 1 { pressed(key) }
      }
    }
    Terminal.draw("\u{1b}[?1049h\u{1b}[?25l")
  }

  /// - Parameter lines: no wider than the terminal, and without what it would obey.
  func draw(_ lines: [String]) {
    Terminal.draw("\u{1b}[H" + lines.map { $0 + "\u{1b}[K" }.joined(separator: "\r\n") + "\u{1b}[J")
  }

  func close() {
    keys?.cancel()
    keys = nil
    Terminal.draw("\u{1b}[?25h\u{1b}[?1049l")
    if var settings { tcsetattr(STDIN_FILENO, TCSANOW, &settings) }
  }
}
