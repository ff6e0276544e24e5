import Tables

extension Failure {
  /// Names the file, then all of its invalid lines and whatever else ended the reading.
  init(_ error: TableError, in name: String, advice: String = "") {
    let text =
      switch (error.code, error.invalid.count) {
      case (.invalidLines, _): error.invalid.report
      case (_, 0): error.text
      default: "\(error.invalid.report)\nreading stopped: \(error.text)"
      }
    self.init("\(Table.printable(name)): \(text)\(advice)", status: error.code == .usage ? .usage : .failed)
  }
}
