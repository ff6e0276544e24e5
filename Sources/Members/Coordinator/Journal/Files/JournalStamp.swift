import Loop

/// The files by which a journal directory recognizes that it is a copy, and so may lack what its original has done
/// since. Every call blocks.
///
/// `stamp` is replaced periodically. `live/stamp` accounts for each single commit: a copy that reads it before the
/// commit causes its replacement, and one that reads it afterwards gets the commit's `HighWaterMarks`. It has a
/// directory to itself, because `tar` fails if a directory changes while it is archived.
struct JournalStamp: Sendable {
  let main: StampFile
  let live: StampFile

  init(directory: String) {
    main = StampFile(directory: directory)
    live = StampFile(directory: "\(directory)/live")
  }

  /// Whether either file was written for another one. Without a `stamp` there is no evidence, so that is the only file
  /// to delete before a move.
  var isCopy: Bool {
    get throws(FileError) {
      guard let isCopy = try main.isCopy else { return false }
      return isCopy ? true : try live.isCopy == true
    }
  }

  /// The body of `live/stamp`, or nil unless both files were written for this directory.
  func openMarks() throws(FileError) -> StampFile.Body? {
    guard try main.isCopy == false, try live.isCopy == false else { return nil }
    return try live.openBody()
  }

  /// Makes the directory an original again. Call this once the doubt is durable elsewhere.
  func discardEvidence() {
    // In this order, because `StampKeeper` may replace `live/stamp` as soon as `stamp` is missing.
    live.discardEvidence()
    main.discardEvidence()
  }
}
