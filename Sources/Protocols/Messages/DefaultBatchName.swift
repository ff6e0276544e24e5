/// The request header that supplies a default name for a batch (tasks submitted together) that has none, in
/// percent-encoded UTF-8.
///
/// The header differs from the `name` query parameter, which names a batch explicitly, in two ways. A retry with the
/// same idempotency key may change the header's value, and a coordinator of an older release ignores the header.
package enum DefaultBatchName {
  package static let header = "Ignareo-Default-Name"
}
