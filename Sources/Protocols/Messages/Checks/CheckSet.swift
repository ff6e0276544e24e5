package import JSON

/// A set of sanity checks, most often those that the user has chosen to ignore. A `Check` is a heuristic that catches a
/// likely mistake: for example, `login_page` fails a request that was redirected to a login page.
///
/// The set is stored as a compact bit mask, because every request and every input row (such as one line of a URL list)
/// has such a set.
package struct CheckSet: OptionSet, Sendable {
  /// The name of the argument that lists the checks to ignore. It occurs in an `http` task and in the `overrides` of a
  /// flow (a multi-step task).
  package static let argument = "ignore_checks"
  /// The JSON Schema of that argument.
  package static let schema =
    #"{"type":["array","null"],"items":{"enum":["\#(Check.names.joined(separator: "\",\""))"]}}"#

  package let rawValue: UInt16

  package init(rawValue: UInt16) { self.rawValue = rawValue }

  package init(of checks: some Sequence<Check>) { rawValue = checks.reduce(0) { $0 | Self.bit(of: $1) } }

  package init(parsing argument: Argument) throws(ArgumentError) {
    self.init(
      of: try argument.elements().map { element throws(ArgumentError) in
        guard let check = Check(rawValue: try element.string()) else {
          throw element.invalid("must be one of \(Check.names.joined(separator: ", "))")
        }
        return check
      })
  }

  package var checks: [Check] { Check.allCases.filter(has) }
  package var json: JSONValue { .writing { $0.array { list in for check in checks { list.string(check.rawValue) } } } }

  /// Returns an `ignore_checks` argument with these checks added. An invalid argument is returned unchanged, so that
  /// the error is reported later, when the task's arguments are parsed.
  package func adding(to argument: JSONValue?) -> JSONValue {
    guard let argument, !argument.isNull else { return json }
    return (try? CheckSet(parsing: Argument(argument)))?.union(self).json ?? argument
  }

  package func has(_ check: Check) -> Bool { rawValue & Self.bit(of: check) != 0 }

  /// Returns the check's bit, whose position is the check's index in `Check.allCases`.
  private static func bit(of check: Check) -> UInt16 { 1 << Check.allCases.prefix { $0 != check }.count }
}
