import Flags
import JSON
import Job
import Loop

/// A CSV or JSON table, such as the `--skipped` or `--report` file, that a crawl writes when it ends, in addition to
/// its results.
struct ReportFile {
  private let output: OutputFile
  private var outputChoice = OutputChoice()

  /// Validates the flag's path before any file is opened.
  static func check(_ flag: AnyFlag, in flags: ScannedFlags) throws(UsageError) {
    guard let path = flags.text(flag) else { return }
    // `refusal` says why the file type is unsupported. Its advice, after the semicolon, is replaced.
    if let refusal = ResultFormat.refusal(ofFileName: path) {
      throw flags.error(flag, "'\(Table.printable(path))': \(refusal.prefix { $0 != ";" }); use .csv or .ndjson")
    }
    guard path != "-" else { throw flags.error(flag, "needs a file of its own") }
    guard !flags.has(.detach) else { throw flags.error(flag, "is written when the crawl ends; omit --detach") }
  }

  /// Opens the file that `flag` names. Returns nil if the flag is not set.
  init?(_ flag: AnyFlag, in flags: ScannedFlags, columns: [String]) throws(UsageError) {
    guard let path = flags.text(flag) else { return nil }
    output = try OutputFile(path, flag: flag.name)
    for case let other? in [AnyFlag.output, .skipped, .report].filter({ $0 !== flag }).map(flags.text)
    where (try? FileStatus(at: path).isSameFile(as: FileStatus(at: other))) == true {
      throw flags.error(flag, "needs a file of its own")
    }
    outputChoice.path = path
    outputChoice.format = ResultFormat(fileName: path) ?? .lines
    outputChoice.columns = columns
    outputChoice.isArray = path.lowercased().hasSuffix(".json")
  }

  /// Replaces the file's content with the rows that `body` adds.
  ///
  /// - Returns: the number of rows written.
  @discardableResult
  func write(_ body: (_ add: ([JSONValue]) -> Void) throws(Failure) -> Void) throws(Failure) -> Int {
    let writer = ResultWriter(outputChoice, output, emit: Terminal.show)
    output.begin()
    try body { cells in
      writer.add(
        JSONValue.object { for (name, cell) in zip(outputChoice.columns ?? [], cells) { $0.member(name, cell) } }.bytes)
    }
    writer.end()
    try Failure.wrapping(output.sync)
    return writer.count
  }
}
