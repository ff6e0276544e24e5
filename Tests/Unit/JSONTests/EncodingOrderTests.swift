import JSON
import Testing

@Suite struct EncodingOrderTests {
  private enum Size: String, Codable { case large, medium, small, tiny }

  private struct Order: Codable, Equatable {
    var tags: Set = ["e", "c", "a", "d", "b"]
    var headers = [["z": 1, "x": 2, "y": 3, "w": 4]]
    var counts: [Size: Int] = [.tiny: 1, .small: 2, .medium: 3, .large: 4]
    var list = [3, 1, 2]
  }

  @Test("dictionaries and sets are sorted, and properties and arrays keep their order")
  func order() throws {
    let json = try JSONValue.encoding(Order())
    #expect(
      json.text == #"{"tags":["a","b","c","d","e"],"headers":[{"w":4,"x":2,"y":3,"z":1}],"#
        + #""counts":["large",4,"medium",3,"small",2,"tiny",1],"list":[3,1,2]}"#)
    #expect(try json.decode(Order.self) == Order())
  }
}
