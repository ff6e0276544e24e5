/// A command's log message, warning or progress report, which a `NoticePrinter` or an `EventWriter` formats.
enum Notice {
  case info(String)
  /// Needs attention, but casts no doubt on any result: an unreachable coordinator, or a full disk.
  case alert(String)
  /// The results may not be what the user wanted.
  case warning(code: String, String)
  /// The same, but a terminal shows it without a label, and a program gets each one of a code.
  case doubt(code: String, String)
  /// - Parameter isLogged: it is time for another line in a log.
  case progress(ProgressBar, isLogged: Bool, isHostDown: Bool)
  case progressEnded
}
