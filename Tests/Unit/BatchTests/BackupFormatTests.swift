import Testing

@testable import Batch

@Suite struct BackupFormatTests {
  private static let id = "0197a000-0000-7000-8000-000000000000"

  private static func archive(_ members: [(String, [UInt8])]) -> [UInt8] {
    var writer = BackupWriter(time: 1_700_000_000)
    for (name, bytes) in members { writer.addMember(name, bytes) }
    writer.finish()
    return writer.takeOutput()
  }

  private static func extract(_ bytes: [UInt8], step: Int = 4_096) throws(BackupReader.Failure) -> [String: [UInt8]] {
    var reader = BackupReader()
    var files = [String: [UInt8]]()
    var name = ""
    for start in stride(from: 0, to: bytes.count, by: step) {
      for event in try reader.read(bytes[start...].prefix(step)) {
        switch event {
        case .member(let next):
          name = next
          files[next] = []
        case .data(let data): files[name]? += data
        }
      }
    }
    try reader.finish()
    return files
  }

  @Test("archive members of any size are read back from chunks of any size", arguments: [1, 511, 512, 4_096])
  func roundTrip(step: Int) throws {
    let names = ["restored", "format", "batches/\(Self.id)/tasks.log", "pools/\(Self.id)/uses.log"]
    let members = zip(names, [0, 1, 512, 513]).map { ($0, (0..<$1).map { UInt8(truncatingIfNeeded: $0) }) }
    #expect(try Self.extract(Self.archive(members), step: step) == Dictionary(uniqueKeysWithValues: members))
  }

  @Test("an archive is rejected if it is truncated, has a changed byte or has an extra byte")
  func corruption() {
    let bytes = Self.archive([("format", [1, 2, 3])])
    for offset in bytes.indices {
      var changed = bytes
      changed[offset] ^= 1
      #expect((try? Self.extract(changed)) == nil, "changed at \(offset)")
      #expect((try? Self.extract(Array(bytes[..<offset]))) == nil, "truncated at \(offset)")
    }
    #expect((try? Self.extract(bytes + [0])) == nil)
  }

  @Test(
    "a member whose path is not a journal file is rejected, even with a valid checksum",
    arguments: [
      "../format", "/format", "secrets/\(id)", "peers", "lock", "batches/../tasks.log", "batches/\(id)/../../x",
      "batches/\(id)/..", "pools/\(id)/tasks.log", "",
    ])
  func foreignNames(_ name: String) {
    #expect(throws: BackupReader.Failure.foreignMember(offset: 0)) { try Self.extract(Self.archive([(name, [1])])) }
  }

  @Test("a header holds a size beyond ustar's 8 GiB", arguments: [(8 << 30) - 1, 8 << 30, 1 << 50])
  func largeMember(size: Int) {
    let header = BackupFormat.Header(name: "worked", size: size, time: 1)
    #expect(BackupFormat.header(in: BackupFormat.bytes(of: header)) == header)
  }
}
