/// A terminal line that is redrawn in place, such as a progress bar.
///
/// If the window was made narrower, the terminal has wrapped the previous text into several rows. A redraw moves the
/// cursor up and erases all those rows, so that no old text remains.
struct LiveLine {
  private var drawnColumns = 0

  /// Returns the escape sequences and text that replace the previous line with `line`.
  mutating func redraw(_ line: String, width: Int) -> String {
    let text = erase(width: width) + line
    drawnColumns = line.count
    return text
  }

  /// Returns the escape sequences that erase the line, so that other output can be written there.
  mutating func erase(width: Int) -> String {
    let wrappedRows = width > 0 ? max(0, drawnColumns - 1) / width : 0
    drawnColumns = 0
    return (wrappedRows > 0 ? "\u{1b}[\(wrappedRows)A" : "") + "\r\u{1b}[J"
  }
}
