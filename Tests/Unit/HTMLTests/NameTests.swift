import Testing

@testable import HTML

@Test func everyTagCaseMatchesItsElementName() {
  let document = HTMLDocument([])
  for tag in (0..<HTML.Tag.other.rawValue).compactMap(HTML.Tag.init(rawValue:)) {
    #expect(document.text(of: tag.name).filter { $0 != "-" } == "\(tag)".lowercased())
  }
}
