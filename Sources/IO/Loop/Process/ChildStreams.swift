import Glibc

/// The descriptors that are opened for a child's standard streams before it is spawned: both ends of each pipe, and
/// `/dev/null` if needed.
struct ChildStreams {
  private(set) var input: ChildPipe?
  private(set) var output: ChildPipe?
  private(set) var errors: ChildPipe?
  /// A pipe that detects the parent's death. The parent holds the write end and never writes to it; when that end
  /// closes, the kernel signals the child's process group.
  private(set) var lifeline: ChildPipe?
  /// The descriptor of `/dev/null`; nil if no stream is redirected to it.
  private var nullDescriptor: Int32?

  /// Opens the descriptors that `command` needs.
  ///
  /// - Throws: `exhausted`. No descriptor is left open in that case.
  init(for command: ProcessCommand) throws(LoopError) {
    do throws(LoopError) {
      input = try Self.pipe(.toChild, command.input)
      output = try Self.pipe(.fromChild, command.output)
      errors = try Self.pipe(.fromChild, command.errors)
      if command.parentDeathSignal != nil { lifeline = try ChildPipe(.toChild) }
      if [command.input, command.output, command.errors].contains(.null) { nullDescriptor = try Self.openNull() }
    } catch {
      close()
      throw error
    }
  }

  /// Returns the descriptors to pass to the child, indexed by their number in the child. For a nil entry, the child
  /// inherits this process's descriptor with that number.
  func descriptors(for command: ProcessCommand) -> [Int32?] {
    let standard = [(command.input, input), (command.output, output), (command.errors, errors)].map {
      stream, pipe -> Int32? in
      switch stream {
      case .inherited: nil
      case .null: nullDescriptor
      case .pipe: pipe?.childEnd
      }
    }
    return standard + (lifeline.map { [$0.childEnd] } ?? [])
  }

  /// Closes the parent's copies of the child's ends after the spawn. Otherwise the parent would never see EOF or
  /// `EPIPE` when the child closes them.
  func closeChildEnds() {
    for pipe in pipes { Glibc.close(pipe.childEnd) }
    if let nullDescriptor { Glibc.close(nullDescriptor) }
  }

  func close() {
    closeChildEnds()
    for pipe in pipes { Glibc.close(pipe.parentEnd) }
  }

  private var pipes: [ChildPipe] { [input, output, errors, lifeline].compactMap { $0 } }

  private static func pipe(
    _ direction: ChildPipe.Direction, _ stream: ProcessCommand.Stream
  ) throws(LoopError) -> ChildPipe? {
    stream == .pipe ? try ChildPipe(direction) : nil
  }

  private static func openNull() throws(LoopError) -> Int32 {
    guard let descriptor = ChildPipe.moveAboveReserved(open("/dev/null", O_RDWR | O_CLOEXEC)) else {
      throw LoopError(errno: errno, "open /dev/null")
    }
    return descriptor
  }
}
