import Glibc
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
    guard let error = write(bytes[...], to: STDOUT_FILENO) else { return }
    if error != EPIPE { say("ignareo: cannot write to standard output: \(String(cString: strerror(error)))") }
    if let remark { say(remark) }
    exit(ExitCode.failed.rawValue)
  }

  /// Says a line to the person in front; a standard error that is closed changes nothing. What it cites of others is
  /// shown without what terminals obey, in a file too: that is read at a terminal later.
  static func say(_ text: String) {
    draw(String(decoding: HiddenControls.shown(Array(text.utf8)[...]), as: UTF8.self) + "\n")
  }

  /// Sends the terminal of the person in front what it is to obey.
  ///
  /// - Parameter text: nobody else's, or made `printable`.
  static func draw(_ text: String) { _ = writeAll(Array(text.utf8)[...], to: STDERR_FILENO) }

  /// Writes data; a terminal is shown them without what it would obey.
  ///
  /// - Returns: the error's number when the descriptor takes no more; nil when all is written.
  static func write(_ bytes: ArraySlice<UInt8>, to descriptor: Int32) -> Int32? {
    // What stands in for a closed stream takes all and keeps nothing.
    if ProcessSetup.closedStandardStreams.contains(descriptor) { return EBADF }
    return writeAll(isatty(descriptor) == 1 ? HiddenControls.shown(bytes) : bytes, to: descriptor)
  }

  private static func writeAll(_ bytes: ArraySlice<UInt8>, to descriptor: Int32) -> Int32? {
    var rest = bytes
    while !rest.isEmpty {
      let written = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      let error = errno
      if written > 0 {
        rest = rest.dropFirst(written)
      } else if error == EAGAIN {
        var ready = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        _ = poll(&ready, 1, -1)
      } else if error != EINTR {
        return error
      }
    }
    return nil
  }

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
