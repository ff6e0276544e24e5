import Glibc
import Loop

/// A full-screen terminal display. It uses the alternate screen buffer, so `close` restores the previous content.
///
/// Guarded by: the loop's thread.
final class Screen: @unchecked Sendable {
  /// The original terminal settings, or nil if standard input is not a terminal.
  private let originalSettings: termios?
  private var keyWatch: Watch?

  /// - Parameter pressed: called for each key press, if standard input is a terminal.
  init(on loop: EventLoop, pressed: @escaping (UInt8) -> Void) {
    var before = termios()
    originalSettings = tcgetattr(STDIN_FILENO, &before) == 0 ? before : nil
    if originalSettings != nil {
      // Disable line buffering and echo. Ctrl-C still raises a signal.
      var raw = before
      raw.c_lflag &= ~tcflag_t(ICANON | ECHO)
      tcsetattr(STDIN_FILENO, TCSANOW, &raw)
      keyWatch = try? loop.watch(STDIN_FILENO, .read) { _ in
        var key: UInt8 = 0
        if read(STDIN_FILENO, &key, 1) == 1 { pressed(key) }
      }
    }
    // Switch to the alternate screen buffer and hide the cursor.
    Terminal.draw("\u{1b}[?1049h\u{1b}[?25l")
  }

  /// - Parameter lines: must fit the terminal's width, and must not contain control characters.
  func draw(_ lines: [String]) {
    // Move to the top left, erase the rest of each line, and then erase everything below.
    Terminal.draw("\u{1b}[H" + lines.map { $0 + "\u{1b}[K" }.joined(separator: "\r\n") + "\u{1b}[J")
  }

  func close() {
    keyWatch?.cancel()
    keyWatch = nil
    // Show the cursor and leave the alternate screen buffer.
    Terminal.draw("\u{1b}[?25h\u{1b}[?1049l")
    if var originalSettings { tcsetattr(STDIN_FILENO, TCSANOW, &originalSettings) }
  }
}
