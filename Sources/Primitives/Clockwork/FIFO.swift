// swift-format-ignore: AllPublicDeclarationsHaveDocumentation
/// A first-in, first-out queue with amortized O(1) `append` and `popFirst`. It keeps no reference to a removed element.
///
/// The type is public only so that the compiler can specialize it in the package's other modules. It is not part of any
/// library's API.
public struct FIFO<Element> {
  /// The older elements, in reverse order: the last one is popped next. When this array is empty, `popFirst` refills it
  /// from `back`.
  @usableFromInline var front: [Element] = []
  /// The newest elements, in order of insertion.
  @usableFromInline var back: [Element] = []

  @inlinable public init() {}

  @inlinable public mutating func append(_ element: Element) { back.append(element) }

  @inlinable public mutating func removeAll(where shouldRemove: (Element) -> Bool) {
    front.removeAll(where: shouldRemove)
    back.removeAll(where: shouldRemove)
  }

  @inlinable public mutating func popFirst() -> Element? {
    if front.isEmpty {
      // Take a lone element directly from `back`, so that a queue that never holds two elements never allocates
      // `front`.
      guard back.count > 1 else { return back.popLast() }
      swap(&front, &back)
      front.reverse()
    }
    let element = front.removeLast()
    // Free a large buffer, so that a burst does not hold memory forever.
    if front.isEmpty, front.capacity > 128 { front = [] }
    return element
  }
}

// swift-format-ignore: AllPublicDeclarationsHaveDocumentation
extension FIFO: RandomAccessCollection {
  @inlinable public var startIndex: Int { 0 }
  @inlinable public var endIndex: Int { count }
  @inlinable @inline(__always) public var count: Int { front.count + back.count }
  @inlinable @inline(__always) public var isEmpty: Bool { front.isEmpty && back.isEmpty }
  @inlinable public var first: Element? { front.last ?? back.first }

  @inlinable public subscript(index: Int) -> Element {
    index < front.count ? front[front.count - 1 - index] : back[index - front.count]
  }
}

extension FIFO: Sendable where Element: Sendable {}
