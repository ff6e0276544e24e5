import Batch

/// Fuzzes the reader and writer of backup archives. The result must not depend on how the input is chunked, and no
/// member name may escape the target directory. A written archive must be read back intact, and a changed byte must be
/// detected.
func fuzzBackups(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  let whole = extract(bytes, .whole)
  require(extract(bytes, .single) == whole, "single bytes give another result")
  require(extract(bytes, .uneven) == whole, "uneven pieces give another result")

  var writer = BackupWriter(time: 0)
  writer.addMember("worked", bytes)
  writer.finish()
  var archive = writer.takeOutput()
  require(extract(archive, .uneven) == .success(Array("worked".utf8) + bytes), "an archive is not read back")
  archive[bytes.reduce(0) { ($0 * 31 + Int($1)) % archive.count }] ^= 1
  require((try? extract(archive, .whole).get()) == nil, "a changed byte is not noticed")

  // Put an arbitrary name into a valid header, which mutation alone would rarely produce.
  writer.addMember(String(decoding: bytes.prefix(100), as: UTF8.self), [])
  _ = extract(writer.takeOutput(), .whole)
  return 0
}

/// Returns the names and contents of the archive's members, concatenated.
private func extract(_ bytes: [UInt8], _ chunking: Chunking) -> Result<[UInt8], BackupReader.Failure> {
  var reader = BackupReader()
  var joined: [UInt8] = []
  do throws(BackupReader.Failure) {
    for piece in chunking.chunks(bytes) {
      for event in try reader.read(piece[...]) {
        switch event {
        case .member(let name):
          let parts = name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
          require(parts.allSatisfy { !$0.isEmpty && $0.first != UInt8(ascii: ".") }, "\(name) may leave the directory")
          joined += name.utf8
        case .data(let data): joined += data
        }
      }
    }
    try reader.finish()
    return .success(joined)
  } catch { return .failure(error) }
}
