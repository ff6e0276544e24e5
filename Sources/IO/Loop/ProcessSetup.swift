import CLinux
import Glibc

/// What the system allows this process, and what every server process of ours asks of it before it starts.
package enum ProcessSetup {
  /// How many descriptors it may have open at once.
  package static var openFileLimit: Int { Int(clamping: openFiles.rlim_cur) }

  /// One connection is one descriptor: the usual soft limit of 1,024 would be the first thing to run out.
  package static func raiseOpenFileLimit() {
    var limit = openFiles
    guard limit.rlim_cur < limit.rlim_max else { return }
    limit.rlim_cur = limit.rlim_max
    setrlimit(resource, &limit)
  }

  /// Gives the three standard streams a place where whoever started the process left it none: else the first socket
  /// would take its number, and get what is written for people.
  /// The numbers of those that were closed: the first who asks opens them.
  package static let closedStandardStreams: [Int32] = {
    (STDIN_FILENO...STDERR_FILENO).filter { number in
      guard fcntl(number, F_GETFD) < 0, errno == EBADF else { return false }
      // The lowest number that is free is this one.
      _ = open("/dev/null", number == STDIN_FILENO ? O_RDONLY : O_WRONLY)
      return true
    }
  }()

  /// A write to a connection that the peer has closed must be an error of that write, not the end of the process.
  package static func ignoreBrokenPipes() { signal(SIGPIPE, SIG_IGN) }

  /// Undoes what the parent process left: a blocked SIGTERM would never end a command, and with SIGCHLD ignored the
  /// kernel discards the exit status of children. An ignored SIGINT or SIGHUP stays, as for `&` and `nohup`.
  package static func resetInheritedSignals() {
    signal(SIGCHLD, SIG_DFL)
    var none = sigset_t()
    sigemptyset(&none)
    pthread_sigmask(SIG_SETMASK, &none, nil)
  }

  /// By default glibc returns memory to the kernel as soon as 128 KiB are free, so that every buffer for a web page
  /// would be faulted in and zeroed again. It also grows a thread's heap by a system call for each page.
  package static func retainFreedPages() {
    mallopt(M_MMAP_THRESHOLD, 1 << 20)
    mallopt(M_TRIM_THRESHOLD, 4 << 20)
    mallopt(M_TOP_PAD, 1 << 20)
  }

  /// Returns the free pages of all heaps. Each thread has its own, so another one could not reuse them.
  package static func releaseFreedPages() { malloc_trim(0) }

  /// A short process spends much of its time growing its heaps, by default a page at a time.
  package static func growHeapsInLargeSteps() { mallopt(M_TOP_PAD, 4 << 20) }

  private static let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)

  private static var openFiles: rlimit {
    var limit = rlimit(rlim_cur: 1024, rlim_max: 1024)
    getrlimit(resource, &limit)
    return limit
  }
}
