import Fetch
import Messages
import Tables

/// One row of the current input, as far as a rerun compares it.
struct InputRow: Sendable {
  /// Zero without an id column.
  var id = Digest()
  var content: Digest
  var request: Digest
  /// Of the files that it uploads; zero if there are none, or one cannot be read here.
  var files = Digest()
  var normalized = NormalizedRow()
  /// Its id is a number such as `1.1`, for which trailing zeros matter.
  var hasFractionalID = false
  var echo: UInt32 = 0
  var shown = FetchPlan.Wants()
  var fetched = FetchPlan.Wants()
  var hasSideEffects = false
  /// Known to be, as opposed to a type that only the nodes know.
  var isNonRepeatable = false
  /// An `http` task with GET or HEAD.
  var isRead = false
  var mayAddTasks = false
  /// Its id is among those to resend.
  var isChosen = false
  /// The ignored checks whose stored failures become warnings.
  var waived = CheckSet()
  /// A write with `ok_if`. A check fails it before that is tested, and stores no response.
  var needsResponse = false
}
