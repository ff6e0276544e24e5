import CLinux

/// An extended attribute of a file (xattr(7)). Both methods block, and neither follows a symbolic link.
package struct ExtendedAttribute {
  private let name: String
  private let path: String

  package init(_ name: String, of path: String) {
    self.name = name
    self.path = path
  }

  /// Sets the attribute and ignores errors, so it has no effect on a file system without extended attributes.
  package func set(to value: [UInt8]) { lsetxattr(path, name, value, value.count, 0) }

  /// Returns whether the attribute exists and has exactly this value.
  package func equals(_ value: [UInt8]) -> Bool {
    var stored = [UInt8](repeating: 0, count: value.count)
    return lgetxattr(path, name, &stored, stored.count) == value.count && stored == value
  }
}
