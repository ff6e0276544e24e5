import Loop
import Messages
import Tables

/// Tasks that are made of a file while it is read, or a pool's items.
///
/// Guarded by: the loop's thread, on which the command runs.
final class MadeTasks: @unchecked Sendable {
  /// What the file is taken for.
  var note: String? {
    let parts = [file.note, maker.note].compactMap { $0 }
    return parts.isEmpty ? nil : Table.printable(parts.joined(separator: ": "))
  }

  /// How many invalid lines have become failing tasks so far, under `skipsInvalid`.
  var invalidCount: Int { maker.invalid.count }

  /// Of the latest row, in the file; nil where that is JSON, whose lines are the tasks'.
  var line: Int? { maker.isText ? nil : maker.line }

  /// Under `digestsRows`, one for each line that `next` has just returned. Empty for a file of tasks.
  var rowDigests: [OnceKey] { maker.rowDigests }
  var normalizedRows: [NormalizedRow] { maker.normalizedRows }
  var dateOrder: DateOrder { maker.dateOrder }

  private let name: String
  private let file: SubmissionFile
  private let preflight: Preflight?
  private let loop: EventLoop
  private let makesItems: Bool
  private var maker: TaskMaker
  private var isWhole = false
  private var hasReportedRemarks = false

  /// - Returns: nil for a file whose own bytes can be sent. Then no more of it was read than is needed to see that.
  init?(
    _ file: SubmissionFile, _ order: TaskMaker.Order, named name: String, _ preflight: Preflight?, on loop: EventLoop
  ) async throws(Failure) {
    repeat {
      try await file.read(on: loop) { $0.count >= Submission.headBytes || Submission.isDecided(by: $0) }
    } while try await file.extract(for: order, on: loop)
    guard order.sheet == nil || file.origin == .sheet else {
      throw Failure("--sheet needs an .xlsx workbook, and \(Table.printable(name)) is not one", status: .usage)
    }
    if Submission.isPlainJSON(file.text), order.passesThrough(file.text[...]) { return nil }
    try await file.read(on: loop) { $0.count >= TableLimits.headBytes }
    let text = file.text
    let (head, isWhole) = (text.prefix(TableLimits.headBytes), text.count < TableLimits.headBytes)
    func start(_ order: TaskMaker.Order) throws(Failure) -> TaskMaker {
      do throws(TableError) {
        return try TaskMaker(order, name: file.name, origin: file.origin, head: head, isWhole: isWhole)
      } catch {
        let offers = error.code == .charset ? EncodingChoice.offers(for: text) : ""
        throw Failure(error, in: name, advice: offers)
      }
    }
    var maker = try start(order)
    var heading = UploadHeading.heading
    if maker.guessesHeading {
      heading = UploadHeading(order, files: preflight?.files) { trial in
        var maker = try? start(trial)
        maker?.take(Array(head) + (isWhole ? [0x0a] : []))
        return maker
      }
    }
    if case .data = heading {
      var order = order
      order.hasNoHeadings = true
      maker = try start(order)
    }
    guard !maker.changesNothing else { return nil }
    (self.maker, self.name, self.file, self.loop) = (maker, name, file, loop)
    self.preflight = preflight
    makesItems = order.makesItems
    if case .doubtful(let path) = heading {
      warn(
        "first_line", "the first line is taken for a heading, so '\(path)' is not uploaded; otherwise use --no-headings"
      )
    }
  }

  /// Tasks, a line each; nil at the end.
  ///
  /// - Throws: one `Failure` for all invalid lines, instead of returning nil.
  func next() async throws(Failure) -> [UInt8]? {
    while true {
      do throws(TableError) {
        if let piece = try maker.next() { return piece }
      } catch { throw failure(error) }
      if isWhole {
        if !exchange(&hasReportedRemarks, with: true) { report(maker.remarks) }
        return nil
      }
      let piece = try await file.next(on: loop)
      isWhole = piece.isEmpty
      if isWhole { maker.end() } else { maker.take(piece) }
    }
  }

  /// All of it, with the defaults and overrides, where it is one JSON document; nil for lines.
  func document() async throws(Failure) -> [UInt8]? {
    guard maker.isText, try Submission.form(of: file.name, head: maker.head) == .document else { return nil }
    var document: [UInt8] = []
    while let piece = try await next() {
      document += piece
      guard document.count <= Submission.documentLimit else { throw Submission.tooLong(name) }
    }
    do throws(TableError) { document = try maker.merged(document: document) } catch { throw failure(error) }
    guard document.count <= Submission.documentLimit else { throw Submission.tooLong(name) }
    return document
  }

  func firstColumn(namedIn text: String) -> String? { maker.firstColumn(namedIn: text) }

  func checkCount() throws(Failure) {
    guard maker.count == 0, !maker.isText else { return }
    throw Failure(
      "\(Table.printable(name)) contains no tasks: all of its rows are empty, skipped, or treated as headings "
        + "(--no-headings makes the first one a row)")
  }

  private func report(_ remarks: RowRemarks) {
    if case let lines = remarks.addedSchemes, lines.count > 0 {
      Terminal.say("added http:// to \(Quantity.counted(lines.count, "line")), such as \(Table.printable(lines.first))")
    }
    if case let rows = remarks.totals, rows.count > 0 {
      let others = rows.count > 1 ? ", and \(Quantity.counted(rows.count - 1, "more such row"))" : ""
      Terminal.say("skipped \(rows.first), which has a table's totals\(others)")
    }
    if case let rows = remarks.errorCells, rows.count > 0 {
      let count = Quantity.counted(rows.count, "row")
      warn("error_cell", "a formula's error is sent as text in \(count): \(rows.first); correct the formula")
    }
  }

  private func warn(_ code: String, _ text: String) {
    if let preflight { preflight.warn(code, text) } else { Terminal.say(Table.printable("warning: \(text)")) }
  }

  private func failure(_ error: TableError) -> Failure {
    guard error.code == .invalidLines, !makesItems else { return Failure(error, in: name) }
    let them = error.invalid.count == 1 ? "it" : "them"
    return Failure(
      error, in: name,
      advice:
        "\nno task was run: fix \(them), or pass --skip-invalid to run the others and get an error result for \(them)")
  }
}
