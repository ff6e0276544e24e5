internal import CLinux
internal import Loop

/// An extended attribute that records which download has adopted a file that has no owner.
///
/// A saved file normally has an owner attribute, which identifies the request that saved it. Only that request may
/// replace the file. The attribute can get lost, for example when the directory is copied. A download that finds its
/// own content in such a file reports the file as its result, and claims the file so that it can replace the file
/// later.
///
/// If a second download with identical content adopts the same file, the file is marked as shared, and neither download
/// may replace it.
struct FileClaim {
  private static let attribute = "user.ignareo.claim"
  private static let shared = "shared"

  private let file: File

  init(on file: File) { self.file = file }

  /// Whether the file is unclaimed, or claimed only by `owner`.
  func isAvailable(to owner: FileOwner) -> Bool { file.text(ofAttribute: Self.attribute).map(owner.owns) != false }

  /// Claims the file for `owner`, or marks the file as shared if another download has already claimed it.
  ///
  /// Errors are ignored, because on a file system without extended attributes, claims never decide whether a file is
  /// replaced.
  func add(_ owner: FileOwner) {
    let claim = isAvailable(to: owner) ? owner.id : Self.shared
    if claim != file.text(ofAttribute: Self.attribute) {
      fsetxattr(file.descriptor, Self.attribute, claim, claim.utf8.count, 0)
    }
  }
}

extension File {
  /// Returns the value of an extended attribute, or nil if the attribute is not set or is longer than an owner ID.
  func text(ofAttribute name: String) -> String? {
    var bytes = [UInt8](repeating: 0, count: FileOwner.idBytes)
    let count = fgetxattr(descriptor, name, &bytes, bytes.count)
    return count > 0 ? String(decoding: bytes[..<count], as: UTF8.self) : nil
  }
}
