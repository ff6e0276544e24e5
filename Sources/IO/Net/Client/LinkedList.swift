/// An intrusive doubly linked list, which the HTTP client uses as a queue, for example of requests that wait for a
/// connection. Removal at any position takes constant time, and appending does not allocate.
struct LinkedList<Element: ListElement> {
  private(set) var first: Element?
  /// The last element, which is not retained here.
  ///
  /// Guarded by: the strong references that lead from `first` to this element, which keep it alive.
  private unowned(unsafe) var last: Element?
  private(set) var count = 0

  var isEmpty: Bool { count == 0 }

  mutating func append(_ element: Element) {
    precondition(!element.link.isLinked, "an element is in two lists")
    element.link.isLinked = true
    element.link.previous = last
    if let last { last.link.next = element } else { first = element }
    last = element
    count += 1
  }

  /// Removes `element` from this list. Does nothing if `element` is in no list. It must not be in a different list.
  mutating func remove(_ element: Element) {
    guard element.link.isLinked else { return }
    let previous = element.link.previous
    let next = element.link.next
    element.link = ListLink()
    if let next { next.link.previous = previous } else { last = previous }
    if let previous { previous.link.next = next } else { first = next }
    count -= 1
  }

  mutating func popFirst() -> Element? {
    guard let first else { return nil }
    remove(first)
    return first
  }
}

/// An object that can be an element of a `LinkedList`. It can be in only one list at a time.
protocol ListElement: AnyObject {
  var link: ListLink<Self> { get set }
}

/// The references from a list element to its neighbors, stored in the element itself.
struct ListLink<Element: AnyObject> {
  fileprivate var next: Element?
  /// The previous element, which is not retained here, to avoid a reference cycle.
  ///
  /// Guarded by: the list, which keeps every element alive while it is linked.
  fileprivate unowned(unsafe) var previous: Element?
  fileprivate(set) var isLinked = false
}
