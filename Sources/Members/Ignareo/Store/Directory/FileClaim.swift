internal import CLinux
internal import Loop

/// Records which download has taken a file without an owner for its own, in an extended attribute.
///
/// Several downloads with the same content may name such a file in their results. Then none may replace it.
struct FileClaim {
  private static let attribute = "user.ignareo.claim"
  private static let shared = "shared"

  private let file: File

  init(on file: File) { self.file = file }

  func isOpen(to owner: FileOwner) -> Bool { file.text(ofAttribute: Self.attribute).map(owner.owns) != false }

  /// Errors are ignored: nothing replaces a file without an owner where attributes cannot be set.
  func add(_ owner: FileOwner) {
    let claim = isOpen(to: owner) ? owner.id : Self.shared
    if claim != file.text(ofAttribute: Self.attribute) {
      fsetxattr(file.descriptor, Self.attribute, claim, claim.utf8.count, 0)
    }
  }
}

extension File {
  /// Nil unless it is set, and no longer than an owner's id.
  func text(ofAttribute name: String) -> String? {
    var bytes = [UInt8](repeating: 0, count: FileOwner.idBytes)
    let count = fgetxattr(descriptor, name, &bytes, bytes.count)
    return count > 0 ? String(decoding: bytes[..<count], as: UTF8.self) : nil
  }
}
