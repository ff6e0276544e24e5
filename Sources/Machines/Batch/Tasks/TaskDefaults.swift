import JSON
package import Messages

/// Merges a submission's defaults into a task. The task's own fields win. `args` is merged member by member.
enum TaskDefaults {
  static func args(_ own: JSONValue?, over defaults: JSONValue?) -> JSONValue? {
    guard let own else { return defaults }
    guard let defaults, own.kind == .object, defaults.kind == .object else { return own }
    return merge(own, over: defaults, nullIsAbsent: false) ?? own
  }

  /// Merges two sets of defaults and returns the JSON. Values in `fields` win.
  static func bytes(of fields: TaskFields, over others: TaskFields) -> ArraySlice<UInt8> {
    bytes(of: fields, args: args(fields.args, over: others.args), over: others)
  }

  /// Returns the task's JSON with the defaults merged in. `args` is the task's already merged arguments.
  static func bytes(of fields: TaskFields, args: JSONValue?, over defaults: TaskFields) -> ArraySlice<UInt8> {
    guard let merged = merge(fields.source, over: defaults.source, nullIsAbsent: true)
    else { return onOneLine(fields.source) }
    // `merged` has the task's own `args`, if any. Replace them if merging the defaults changed them.
    guard let args, args.bytes != fields.args?.bytes, fields.args != nil else { return merged.bytes }
    return JSONValue.object { writer in
      merged.forEachMember { key, value in
        writer.key(key.string)
        writer.value(key == "args" ? args : value)
      }
    }.bytes
  }

  /// Returns the JSON without line breaks, because each task is sent as one line of NDJSON.
  static func onOneLine(_ value: JSONValue) -> ArraySlice<UInt8> {
    value.isOneLine ? value.bytes : JSONValue.writing { $0.value(value) }.bytes
  }

  /// Returns nil if the defaults add nothing.
  ///
  /// - Parameter nullIsAbsent: whether a null member other than `args` counts as missing. Pass true for a task's
  ///   fields, and false for its arguments, where null is a real value.
  private static func merge(_ own: JSONValue, over defaults: JSONValue, nullIsAbsent: Bool) -> JSONValue? {
    func isAbsent(_ key: JSONKey, _ value: JSONValue) -> Bool { nullIsAbsent && value.isNull && !(key == "args") }
    var present: [String] = []
    own.forEachMember { key, value in if !isAbsent(key, value) { present.append(key.string) } }
    let missing = (defaults.members ?? []).filter { !present.contains($0.key.string) }
    // `bothHaveArgs` forces a non-nil result even if no field is missing, because the caller must still merge the two
    // `args`.
    let bothHaveArgs = nullIsAbsent && present.contains("args") && defaults["args"] != nil
    guard !missing.isEmpty || bothHaveArgs else { return nil }
    return JSONValue.object { writer in
      for member in missing {
        writer.key(member.key.string)
        writer.value(member.value)
      }
      own.forEachMember { key, value in
        guard !isAbsent(key, value) else { return }
        writer.key(key.string)
        writer.value(value)
      }
    }
  }
}

extension TaskFields {
  /// Returns these fields, with any missing ones taken from `others`.
  package func over(_ others: TaskFields?) throws(TaskSpecError) -> TaskFields {
    guard let others else { return self }
    return try TaskFields(JSONValue(trusted: TaskDefaults.bytes(of: self, over: others)))
  }
}
