/// A command's log message, warning or progress report, which a `NoticePrinter` or an `EventWriter` formats.
enum Notice {
  case info(String)
  /// A problem that needs attention but does not affect the results' validity, such as an unreachable coordinator or a
  /// full disk.
  case alert(String)
  /// The results may not be what the user wanted.
  case warning(code: String, String)
  /// Like `warning`, but a terminal shows it without the "warning:" prefix, and `--events` reports every occurrence
  /// instead of only the first for each code.
  case caution(code: String, String)
  /// - Parameter isLogged: whether a progress line is due for output that has no progress bar, such as a log.
  case progress(ProgressBar, isLogged: Bool, isHostDown: Bool)
  case progressEnded
}
