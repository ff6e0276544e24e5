import JSON
import Testing

@testable import Tables

@Suite struct FirstRowTests {
  private static let numbered = #"{"task":"echo","args":"{{1}}"}"#
  private static let uuids = (1...3).map { "0b9f6c1e-52a4-4d0e-9c3b-7a1e5d2f8c4\($0)" }.joined(separator: "\n")

  private func maker(_ text: String, _ template: String = numbered) throws -> TaskMaker {
    try TaskMaker(order(template), name: "file", head: ArraySlice(text.utf8), isWholeFile: true)
  }

  @Test(
    "a first row with an ID that resembles the IDs below it is data",
    arguments: [
      "f47ac10b-58cc-4372-a567-0e02b2c3d479\n\(uuids)", "9fceb02\na1b2c3d\n0d1d7fc\n1234567",
      "cus_9s6XKzkNRiz8i3\ncus_Nf4r7Qb2LxAbcd12\ncus_4QFJOjw2pOmAGJ", "Ann,x7Kq2\nBo,p3Zz\nKim,9aab1c",
      "k3xqzpwa\n9p3z1zab\nk9a7b2cd", "cus_9xKq,Ann\ncus_4a7B,Bo", "cus_NffrFeUfNV2Hib,Ann\ncus_Nf4r7Qb2LxAbcd,Bo",
      "9fceb02,\na1b2c3d,x\n0d1d7fc,y\n5aa1234,z",
    ])
  func ids(text: String) throws {
    #expect(try tasks(text, order(Self.numbered)).count == text.split(separator: "\n").count)
  }

  @Test(
    "a first row that does not resemble an ID is a heading, without a warning",
    arguments: [
      "id\n\(uuids)", "name\nann\nbob", "address1\n12b High\n4a Mill Ln", "sha256sum\n9fceb02aa\na1b2c3d44",
      "md5sum\n9fceb02a\na1b2c3d4", "customer_id\ncus_Nf4r7Qb2LxA\ncus_4QFJOjw2pOm", "order_id\norder_101\norder_102",
      "s3_key\n9fceb02\na1b2c3d", "b2b\n\(uuids)", "e2e\none\ntwo\n3rd", "user\nuser1\nuser2",
      "Date (dd/mm)\n01/02\n03/04",
    ])
  func headings(text: String) throws {
    #expect(try tasks(text, order(Self.numbered)).count == text.split(separator: "\n").count - 1)
    #expect(try maker(text).doubtfulHeading == nil)
  }

  @Test(
    "a first row that only partly resembles the rows below it is a heading, with a warning",
    arguments: [
      "owner/repo\napple/swift\ncurl/curl", "cus_NffrFeUfNVXHib\ncus_Nf4r7Qb2LxAbcd\ncus_4QFJOjw2pOmAGJ",
      "recZqWkPxLmNoAbCd\nrec8Wk2PxLmNoAbCd\nrecAAAAAAAAAAAAAA", "abc1234\n9fceb02\na1b2c3d",
      "s3Key\na1b2c3\n0a9b8c", "1stSeat,name\n12a4bc,Ann\n7b33cd,Bo", "EC2Type,name\nt3a.nano,a\nm5d.large,b",
      "dQw4w9WgXcQ\nkJQPxkiwxFk\nOPfxYbXqDm0",
    ])
  func doubts(text: String) throws {
    #expect(try tasks(text, order(Self.numbered)).count == text.split(separator: "\n").count - 1)
    #expect(try maker(text).doubtfulHeading?.contains(text.prefix { $0 != "\n" && $0 != "," }) == true)
  }

  @Test("a first row that a placeholder names is a heading, but a flow's own variable does not count")
  func namedPlaceholders() throws {
    let text = "q1a\n9x9z\nk2b2\n"
    #expect(try tasks(text, order(#"{"task":"echo","args":["{{1}}","{{q1a}}"]}"#)).count == 2)
    let flow = #"{"task":"flow","args":{"steps":[{"get":"http://a/{{1}}?t={{NAME}}"}]}}"#
    #expect(try tasks(text, order(flow.replacing("NAME", with: "token"))).count == 3)
    #expect(try tasks(text, order(flow.replacing("NAME", with: "q1a"))).count == 2)
  }

  @Test("rows also get the digests that they had when a first row of IDs was read as a heading")
  func formerDigests() throws {
    func read(_ template: String) throws -> TaskMaker {
      let text = "9fceb02,ann\na1b2c3d,bo\n0d1d7fc,kim\n"
      var maker = try TaskMaker(
        order(template) { $0.digestsRows = true }, name: "file", head: ArraySlice(text.utf8), isWholeFile: true)
      maker.append(Array(text.utf8))
      _ = try maker.next()
      return maker
    }
    let now = try read(Self.numbered)
    let released = try read(#"{"task":"echo","args":"{{ann}}"}"#)
    #expect(released.rowDigests.count == 2 && now.formerRows.dropFirst().map(\.content) == released.rowDigests)
    #expect(now.formerRows.dropFirst().map(\.normalized) == released.normalizedRows)
  }
}
