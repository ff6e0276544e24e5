/// What a batch is used for. Queues and schedules are stored as batches, so that the journal needs only one format.
package enum BatchKind: Sendable, Equatable {
  /// A batch that a client or a schedule has submitted.
  case ordinary
  /// One batch in the chain that makes up a queue.
  case segment(QueueMembership)
  /// An empty open batch that only stores the definition of a schedule, which is this JSON.
  case definition([UInt8])

  /// Nil unless the batch is a segment.
  package var membership: QueueMembership? { if case .segment(let membership) = self { membership } else { nil } }
  package var isSegment: Bool { if case .segment = self { true } else { false } }
  package var isDefinition: Bool { if case .definition = self { true } else { false } }
}
