import Glibc

package enum DirectoryListing {
  /// Without `.` and `..`; empty if the directory cannot be read. Blocks.
  package static func names(in path: String) -> [String] {
    guard let listing = opendir(path) else { return [] }
    defer { closedir(listing) }
    var names: [String] = []
    while let entry = readdir(listing) {
      // An entry is only as long as its name, so the whole `d_name` must not be copied.
      // The listing owns the memory, which is valid until the next `readdir`.
      let start = UnsafeRawPointer(entry) + MemoryLayout<dirent>.offset(of: \.d_name)!
      names.append(String(cString: start.assumingMemoryBound(to: CChar.self)))
    }
    return names.filter { $0 != "." && $0 != ".." }
  }
}
