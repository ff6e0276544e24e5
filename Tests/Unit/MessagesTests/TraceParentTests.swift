import Messages
import Testing

@Suite("The story that a request belongs to") struct TraceParentTests {
  private static let trace = "0af7651916cd43dd8448eb211c80319c"
  static let example = TraceParent("00-\(trace)-b7ad6b7169203331-01")!

  @Test("the next request keeps the trace and the flags, and has a step of its own")
  func next() {
    #expect(Self.example.trace == Self.trace)
    #expect(Self.example.next(0xab) == "00-\(Self.trace)-00000000000000ab-01")
  }

  @Test("a later version's beginning is read, and what is none is not")
  func reading() {
    #expect(TraceParent("cc-\(Self.trace)-b7ad6b7169203331-01-more") == Self.example)
    let zeros = String(repeating: "0", count: 32)
    for text in [
      "", "00-\(Self.trace)-b7ad6b7169203331", "00-\(zeros)-b7ad6b7169203331-01",
      "ff-\(Self.trace)-b7ad6b7169203331-01",
      "00-\(Self.trace)-0000000000000000-01", "00-\(Self.trace.uppercased())-b7ad6b7169203331-01",
      "00-\(Self.trace)-b7ad6b7169203331-01-more", "00-\(Self.trace)-b7ad6b7169203331-01x",
    ] { #expect(TraceParent(text) == nil, "\(text)") }
  }
}
