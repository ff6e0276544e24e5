import Clockwork
import Glibc
import Job
import Loop

/// Access to the program's output streams. Data goes to standard output, and messages go to standard error.
enum Terminal {
  static var outputIsTerminal: Bool { isatty(STDOUT_FILENO) == 1 }
  static var errorIsTerminal: Bool { isatty(STDERR_FILENO) == 1 }
  /// Whether a person can respond to a question.
  static var isInteractive: Bool { errorIsTerminal && isatty(STDIN_FILENO) == 1 }

  static func isConfirmed(_ question: String) -> Bool {
    draw("\(question) [y/N] ")
    // Blocking the event loop is acceptable here, because the command has nothing else to do.
    return ["y", "yes"].contains(readLine()?.lowercased())
  }

  static func write(_ text: String, orSay remark: String? = nil) { write(Array(text.utf8), orSay: remark) }

  /// Writes data to standard output. If the write fails, the program exits. It prints the error first, unless the
  /// reader closed the pipe, as in `ignareo batches | head`.
  ///
  /// - Parameter remark: essential information to print to standard error if the write fails.
  static func write(_ bytes: [UInt8], orSay remark: String? = nil) {
    do { try File.standardOutput.writeForDisplay(bytes[...]) } catch {
      if error.code != EPIPE { say("ignareo: cannot write to standard output: \(error.systemMessage)") }
      if let remark { say(remark) }
      exit(ExitCode.failed.rawValue)
    }
  }

  /// Prints a message to standard error, ignoring write errors. Control characters are escaped, because the message may
  /// quote untrusted text. That also applies when standard error is a file, which may be viewed in a terminal later.
  static func say(_ text: String) {
    draw(String(decoding: TerminalEscaping.escape(Array(text.utf8)[...]), as: UTF8.self) + "\n")
  }

  static func show(_ event: OutputEvent) {
    switch event {
    case .formatNote(let text): say(text)
    case .remark(let text):
      // Erase the current line first, because it may show a progress bar.
      if errorIsTerminal { draw("\r\u{1b}[J") }
      say(text)
    case .keptPrevious(let name):
      say("this output is incomplete, so the last complete one is kept as \(name.printable)")
    }
  }

  /// Writes text to standard error without escaping, so that it can contain terminal control sequences.
  ///
  /// - Parameter text: any untrusted part must have been passed through `printable`.
  static func draw(_ text: String) { try? File.standardError.write(ArraySlice(text.utf8)) }

  /// The width of standard error's terminal. It is queried each time, because the window may be resized.
  static var columns: Int { columns(of: STDERR_FILENO) }

  /// The height of standard error's terminal.
  static var rows: Int { size(of: STDERR_FILENO).rows }

  /// The width available to a table on standard output. It is unlimited for a file or a pipe.
  static var outputColumns: Int { outputIsTerminal ? columns(of: STDOUT_FILENO) : .max }

  private static func columns(of descriptor: Int32) -> Int { size(of: descriptor).columns }

  private static func size(of descriptor: Int32) -> (columns: Int, rows: Int) {
    var size = winsize()
    guard ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return (80, 24) }
    return (Int(size.ws_col), size.ws_row > 0 ? Int(size.ws_row) : 24)
  }
}
