import XML

extension TableError {
  /// Runs a step of the XML scanner, and converts an `XMLError` to a `TableError` about the file's content.
  static func convertingXMLError<Value>(_ step: @autoclosure () throws(XMLError) -> Value) throws(TableError) -> Value {
    do { return try step() } catch { throw TableError(.content, error.message) }
  }
}

extension XMLTag {
  /// The value of an attribute.
  subscript(name: StaticString) -> String? {
    get throws(TableError) { try TableError.convertingXMLError(attribute(name)) }
  }
}
