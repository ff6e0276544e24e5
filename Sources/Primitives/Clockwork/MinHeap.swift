/// A binary min-heap.
@usableFromInline package struct MinHeap<Element: Comparable & Sendable>: Sendable {
  /// The elements in heap order. Other types must not modify this array. Its setter is not private only because the
  /// `@inlinable` methods could not use a private setter.
  @usableFromInline package var elements: [Element] = []

  @inlinable package init() {}

  @inlinable package var first: Element? { elements.first }
  @inlinable package var isEmpty: Bool { elements.isEmpty }

  @inlinable package mutating func insert(_ element: Element) {
    elements.append(element)
    var index = elements.count - 1
    while index > 0 {
      let parent = (index - 1) / 2
      guard elements[index] < elements[parent] else { return }
      elements.swapAt(index, parent)
      index = parent
    }
  }

  @inlinable package mutating func removeFirst() -> Element? {
    guard let first = elements.first else { return nil }
    let last = elements.removeLast()
    if !elements.isEmpty { replaceFirst(with: last) }
    return first
  }

  /// Replaces the smallest element and restores the heap order. The heap must not be empty.
  @inlinable package mutating func replaceFirst(with element: Element) {
    elements[0] = element
    var index = 0
    while true {
      var smallest = index
      let left = 2 * index + 1
      let right = 2 * index + 2
      if left < elements.count, elements[left] < elements[smallest] { smallest = left }
      if right < elements.count, elements[right] < elements[smallest] { smallest = right }
      guard smallest != index else { return }
      elements.swapAt(index, smallest)
      index = smallest
    }
  }
}
