/// The state of an HTML list that is being converted to Markdown. It numbers the items as a browser does.
struct OpenList {
  /// The highest item number, since a Markdown list marker has at most nine digits. The lowest is 0, since a marker
  /// cannot have a sign.
  private static let maxNumber = 999_999_999

  let element: Node
  /// Whether an item is open. An item stays open until the next one starts, even past its `</li>`. Some pages put a
  /// nested list after its parent `li` instead of inside it, and that list must still become part of the item.
  var hasOpenItem = false
  /// The next item's number; nil for bullets.
  private var number: Int?
  /// The increment between item numbers: 1, or -1 in a `reversed` list.
  private let step: Int

  init(_ element: Node, in document: HTMLDocument) {
    self.element = element
    step = document.attribute(.reversed, of: element) == nil ? 1 : -1
    guard document.name(of: element) == Tag.ol.name else { return }
    let first = step > 0 ? 1 : document.children(of: element).count { document.name(of: $0) == Tag.li.name }
    number = document.number(in: .start, of: element) ?? first
  }

  /// Advances the numbering for `item`, which is the list's next `li`. Returns the item as a container block
  /// (CommonMark's term for a block that holds other blocks), with its number.
  mutating func startItem(_ item: Node, in document: HTMLDocument) -> BlockWriter.Container {
    let itemNumber = number.map { min(max(0, document.number(in: .value, of: item) ?? $0), Self.maxNumber) }
    number = itemNumber.map { $0 + step }
    return .item(list: element, number: itemNumber)
  }
}
