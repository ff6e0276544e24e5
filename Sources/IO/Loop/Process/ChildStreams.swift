import Glibc

/// The file descriptors that are opened for a child process's standard streams before it is spawned: both ends of each
/// pipe, and `/dev/null` if needed.
struct ChildStreams {
  private(set) var input: ChildPipe?
  private(set) var output: ChildPipe?
  private(set) var errors: ChildPipe?
  /// A pipe that signals the child when the parent dies; nil if the command has no `parentDeathSignal`. The parent
  /// holds the write end and never writes to it. `ChildProcess` sets `O_ASYNC` on the read end, so the kernel sends
  /// that signal to the child's process group when the write end closes.
  private(set) var lifeline: ChildPipe?
  /// The descriptor of `/dev/null`; nil if no stream is redirected to it.
  private var nullDescriptor: Int32?

  /// Opens the descriptors that `command` needs.
  ///
  /// - Throws: a `LoopError`, such as `exhausted` if the process is out of file descriptors. Any descriptors opened
  ///   before the failure are closed.
  init(for command: ProcessCommand) throws(LoopError) {
    do throws(LoopError) {
      input = try Self.pipe(.toChild, command.input)
      output = try Self.pipe(.fromChild, command.output)
      errors = try Self.pipe(.fromChild, command.errors)
      if command.parentDeathSignal != nil { lifeline = try ChildPipe(.toChild) }
      if [command.input, command.output, command.errors].contains(where: \.isNull) {
        nullDescriptor = try Self.openNull()
      }
    } catch {
      close()
      throw error
    }
  }

  /// Returns the descriptors to pass to the child, indexed by their number in the child: 0 to 2 for the standard
  /// streams, and 3 for `lifeline` if there is one. For a nil entry, the child inherits this process's descriptor with
  /// that number.
  func descriptors(for command: ProcessCommand) -> [Int32?] {
    let standard = [(command.input, input), (command.output, output), (command.errors, errors)].map {
      stream, pipe -> Int32? in
      switch stream {
      case .inherited: nil
      case .null: nullDescriptor
      case .pipe: pipe?.childEnd
      case .file(let file): file.descriptor
      }
    }
    return standard + (lifeline.map { [$0.childEnd] } ?? [])
  }

  /// Closes the parent's copies of the child's pipe ends, and `/dev/null`. Call it after the spawn: while the parent
  /// holds a copy of the child's end, it sees neither EOF nor `EPIPE` when the child closes that end.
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
    stream.isPipe ? try ChildPipe(direction) : nil
  }

  private static func openNull() throws(LoopError) -> Int32 {
    guard let descriptor = ChildPipe.moveAboveReserved(open("/dev/null", O_RDWR | O_CLOEXEC)) else {
      throw LoopError(errno: errno, "open /dev/null")
    }
    return descriptor
  }
}
