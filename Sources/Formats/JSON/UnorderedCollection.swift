/// A collection whose order differs between processes. The encoder sorts its elements, so that a program that runs
/// again sends the same bytes, as an idempotency key requires.
protocol UnorderedCollection {
  /// The number of array elements that one element takes, if the collection is encoded as an array.
  static var nodesPerElement: Int { get }
}

extension Set: UnorderedCollection {
  static var nodesPerElement: Int { 1 }
}

extension Dictionary: UnorderedCollection {
  /// Keys and values alternate, unless the keys are strings or integers.
  static var nodesPerElement: Int { 2 }
}

extension EncodedNode {
  var hasSeveralChildren: Bool {
    switch content {
    case .array(let nodes): nodes.count > 1
    case .object(let members): members.count > 1
    default: false
    }
  }

  /// Sorts an object by its keys, or an array by the JSON text of its elements.
  func sortChildren(of type: any UnorderedCollection.Type) {
    if case .object(let members) = content {
      content = .object(members.sorted { $0.key < $1.key })
    } else if case .array(let nodes) = content {
      let width = type.nodesPerElement
      let elements = stride(from: 0, to: nodes.count, by: width).map { start in
        (text: JSONValue.writing(nodes[start].write).bytes, nodes: nodes[start...].prefix(width))
      }
      content = .array(elements.sorted { $0.text.lexicographicallyPrecedes($1.text) }.flatMap(\.nodes))
    }
  }
}
