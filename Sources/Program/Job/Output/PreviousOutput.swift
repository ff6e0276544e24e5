import Loop

/// The file that keeps a job's last complete output, under a name that none of the user's files has.
///
/// A job that succeeds leaves no state, so an extended attribute marks the file as a backup. Editing or renaming the
/// file invalidates the mark, and the file is then treated as the user's.
struct PreviousOutput {
  private static let infixes = ["previous"] + (2...9).map { "previous-\($0)" }
  /// The infix to use if all others are taken. A file with this infix is always replaced, which bounds the number of
  /// backups on a file system without extended attributes.
  private static let reservedInfix = "ignareo-previous"

  let name: String
  let path: String

  /// Chooses the backup's name: that of an earlier backup, or else the first unused one.
  init(of output: Substring, in directory: Substring) {
    let candidates = Self.infixes.map { PreviousOutput(output, directory, infix: $0) }
    self =
      candidates.first(where: \.isMarked) ?? candidates.first { $0.version == nil }
      ?? PreviousOutput(output, directory, infix: Self.reservedInfix)
  }

  private init(_ output: Substring, _ directory: Substring, infix: String) {
    let dot = output.dropFirst().lastIndex(of: ".") ?? output.endIndex
    name = "\(output[..<dot]).\(infix)\(output[dot...])"
    path = directory + name
  }

  /// Marks the file as a backup, which allows a later run to replace it. If this fails, that run chooses another name.
  func mark() { version.map(attribute.set) }

  private var attribute: ExtendedAttribute { ExtendedAttribute("user.ignareo.previous", of: path) }
  private var isMarked: Bool { version.map(attribute.equals) == true }

  /// The file's name, size and modification time; nil if the file does not exist.
  private var version: [UInt8]? {
    guard let status = try? FileStatus(at: path, followsLink: false) else { return nil }
    let modified = status.modified.components
    return Array("\(name) \(status.size) \(modified.seconds).\(modified.attoseconds / 1_000_000_000)".utf8)
  }
}
