/// A binary min-heap.
@usableFromInline package struct MinHeap<Element: Comparable & Sendable>: Sendable {
  /// The elements in heap order. Only the heap may modify them; the setter is not private because that would prevent
  /// inlining.
  @usableFromInline package var elements: [Element] = []

  @inlinable package init() {}

  @inlinable package var first: Element? { elements.first }
  @inlinable package var isEmpty: Bool { elements.isEmpty }

  @inlinable package mutating func insert(_ element: Element) {
    elements.append(element)
    var place = elements.count - 1
    while place > 0 {
      let parent = (place - 1) / 2
      guard elements[place] < elements[parent] else { return }
      elements.swapAt(place, parent)
      place = parent
    }
  }

  @inlinable package mutating func removeFirst() -> Element? {
    guard let first = elements.first else { return nil }
    let last = elements.removeLast()
    if !elements.isEmpty { replaceFirst(with: last) }
    return first
  }

  @inlinable package mutating func replaceFirst(with element: Element) {
    elements[0] = element
    var place = 0
    while true {
      var least = place
      let (left, right) = (2 * place + 1, 2 * place + 2)
      if left < elements.count, elements[left] < elements[least] { least = left }
      if right < elements.count, elements[right] < elements[least] { least = right }
      guard least != place else { return }
      elements.swapAt(place, least)
      place = least
    }
  }
}
