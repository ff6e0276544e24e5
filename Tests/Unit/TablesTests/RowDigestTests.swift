import Messages
import Testing

@testable import Tables

private func digests(_ text: String, _ template: String? = #"{"task":"echo","args":"{{a}}"}"#) throws -> [UInt64] {
  let bytes = Array(text.utf8)
  let wanted = order(template) {
    $0.digestsRows = true
    $0.skipsInvalid = true
    $0.returnsTasksSingly = true
  }
  var maker = try TaskMaker(wanted, name: "file", head: bytes[...], isWholeFile: true)
  var found: [OnceKey] = []
  maker.append(bytes)
  while try maker.next() != nil { found += maker.rowDigests }
  maker.end()
  while try maker.next() != nil { found += maker.rowDigests }
  return found.map(\.hash)
}

@Suite struct RowDigestTests {
  @Test(arguments: ["a,b\nx,7\n", "B;A\r\n\"7\";x", "a\tc\tb\nx\t\t7\n", #"{"b":7, "c":null, "a":"\u0078"}"#])
  func theStoredDigestDependsOnlyOnContent(file: String) throws {
    #expect(try digests(file) == [0x71e7_ea7f_02e1_9bb6])
  }

  @Test func everyRowHasOneAndDifferentRowsDiffer() throws {
    #expect(Set(try digests("a,b\nx,y\ny,x\nxy,\n,xy\nb,a\na,b\nx,y,invalid\n")).count == 7)
  }

  @Test func aListHasTheSameDigestsUnderAnyTemplate() throws {
    let list = "http://a.test/1\nhttp://a.test/2\n"
    #expect(try digests(list, nil).count == 2)
    #expect(try digests(list, nil) == digests(list, #"{"task":"echo","args":"{{line}}"}"#))
    #expect(try digests(list, nil) == digests("a\n" + list))
  }

  @Test func tasksHaveNone() throws { #expect(try digests("{\"task\":\"echo\"}\n{\"task\":\"echo\"}\n", nil).isEmpty) }
}
