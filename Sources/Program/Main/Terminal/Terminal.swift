import Clockwork
import Glibc
import Job
import Loop

/// The two streams of the program: data goes to standard output, all that is said about it to standard error.
enum Terminal {
  static var outputIsTerminal: Bool { isatty(STDOUT_FILENO) == 1 }
  static var errorIsTerminal: Bool { isatty(STDERR_FILENO) == 1 }
  /// Whether a person can respond to a question.
  static var isInteractive: Bool { errorIsTerminal && isatty(STDIN_FILENO) == 1 }

  static func write(_ text: String, orSay remark: String? = nil) { write(Array(text.utf8), orSay: remark) }

  /// Writes data. Where they cannot be written there is nothing left to do: the program ends, and says why unless their
  /// reader has gone on purpose (`ignareo batches | head`).
  ///
  /// - Parameter remark: what must be known all the same.
  static func write(_ bytes: [UInt8], orSay remark: String? = nil) {
    do { try File.standardOutput.writeForDisplay(bytes[...]) } catch {
      if error.code != EPIPE { say("ignareo: cannot write to standard output: \(error.systemMessage)") }
      if let remark { say(remark) }
      exit(ExitCode.failed.rawValue)
    }
  }

  /// Says a line to the person in front; a standard error that is closed changes nothing. What it cites of others is
  /// shown without what terminals obey, in a file too: that is read at a terminal later.
  static func say(_ text: String) {
    draw(String(decoding: TerminalEscaping.escape(Array(text.utf8)[...]), as: UTF8.self) + "\n")
  }

  static func show(_ event: OutputEvent) {
    switch event {
    case .formatNote(let text): say(text)
    case .remark(let text):
      // The line may have a progress bar.
      if errorIsTerminal { draw("\r\u{1b}[J") }
      say(text)
    case .keptPrevious(let name):
      say("this output is incomplete, so the last complete one is kept as \(name.printable)")
    }
  }

  /// Sends the terminal of the person in front what it is to obey.
  ///
  /// - Parameter text: nobody else's, or made `printable`.
  static func draw(_ text: String) { try? File.standardError.write(ArraySlice(text.utf8)) }

  /// The columns of the terminal behind standard error, asked anew each time, because windows are resized.
  static var columns: Int { columns(of: STDERR_FILENO) }

  /// Its lines.
  static var rows: Int { size(of: STDERR_FILENO).rows }

  /// The columns that a table on standard output has; a file or a pipe takes lines of any length.
  static var outputColumns: Int { outputIsTerminal ? columns(of: STDOUT_FILENO) : .max }

  private static func columns(of descriptor: Int32) -> Int { size(of: descriptor).columns }

  private static func size(of descriptor: Int32) -> (columns: Int, rows: Int) {
    var size = winsize()
    guard ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return (80, 24) }
    return (Int(size.ws_col), size.ws_row > 0 ? Int(size.ws_row) : 24)
  }
}
