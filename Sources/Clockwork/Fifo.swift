/// A queue with amortized constant cost at both ends. Of the loop's `FIFO` a pure target knows nothing.
@usableFromInline package struct Fifo<Element: Sendable>: Sendable {
  @usableFromInline var elements: [Element] = []
  @usableFromInline var head = 0

  @inlinable package init() {}

  @inlinable package var isEmpty: Bool { head == elements.count }
  @inlinable package var first: Element? { isEmpty ? nil : elements[head] }
  @inlinable package var count: Int { elements.count - head }

  @inlinable package mutating func append(_ element: Element) { elements.append(element) }

  /// The first of them, so many.
  @inlinable package func prefix(_ number: Int) -> ArraySlice<Element> { elements[head...].prefix(number) }

  @inlinable package mutating func removeAll(where isUnwanted: (Element) -> Bool) {
    elements = elements[head...].filter { !isUnwanted($0) }
    head = 0
  }

  @inlinable package mutating func popFirst() -> Element? {
    guard head < elements.count else { return nil }
    let element = elements[head]
    head += 1
    if head >= 64, head * 2 >= elements.count {
      elements.removeFirst(head)
      head = 0
    }
    return element
  }
}
