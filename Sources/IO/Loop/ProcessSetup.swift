import CLinux
import Glibc

/// Process-wide startup settings: resource limits, standard streams, signal dispositions and malloc tuning.
package enum ProcessSetup {
  /// The maximum number of open file descriptors (the soft `RLIMIT_NOFILE`).
  package static var openFileLimit: Int { Int(clamping: openFilesRlimit.rlim_cur) }

  /// Raises the soft `RLIMIT_NOFILE` to the hard limit. Each connection needs a file descriptor, so the usual soft
  /// limit of 1,024 would be the first resource to run out.
  package static func raiseOpenFileLimit() {
    var limit = openFilesRlimit
    guard limit.rlim_cur < limit.rlim_max else { return }
    limit.rlim_cur = limit.rlim_max
    setrlimit(openFilesResource, &limit)
  }

  /// The standard file descriptors (0 to 2) that were closed when the process started.
  ///
  /// The first access opens `/dev/null` on each of them, so it must happen before anything else is opened. If
  /// descriptor 1 stayed closed, for example, a new socket would get that number and receive everything written to
  /// stdout.
  package static let closedStandardStreams: [Int32] = {
    (STDIN_FILENO...STDERR_FILENO).filter { number in
      guard fcntl(number, F_GETFD) < 0, errno == EBADF else { return false }
      // `open` returns the lowest unused file descriptor, which is `number`.
      _ = open("/dev/null", number == STDIN_FILENO ? O_RDONLY : O_WRONLY)
      return true
    }
  }()

  /// Ignores SIGPIPE, so that writing to a closed connection fails with `EPIPE` instead of terminating the process.
  package static func ignoreBrokenPipes() { signal(SIGPIPE, SIG_IGN) }

  /// Unblocks all signals and restores the default disposition of SIGCHLD, since both settings are inherited from the
  /// parent process. With SIGTERM blocked, `kill` would not terminate this process. With SIGCHLD ignored, the kernel
  /// would discard the exit status of children.
  ///
  /// An ignored SIGINT or SIGHUP stays ignored, because the shell's `&` and `nohup` rely on that.
  package static func resetInheritedSignals() {
    signal(SIGCHLD, SIG_DFL)
    var none = sigset_t()
    sigemptyset(&none)
    pthread_sigmask(SIG_SETMASK, &none, nil)
  }

  /// Tunes malloc to keep freed memory for reuse. By default glibc returns memory to the kernel as soon as 128 KiB are
  /// free, so the buffer for each response body would have to be faulted in and zeroed again.
  ///
  /// It also sets `M_TOP_PAD`, so that a thread's arena grows by 1 MiB per system call instead of by one memory page.
  package static func retainFreedPages() {
    mallopt(M_MMAP_THRESHOLD, 1 << 20)
    mallopt(M_TRIM_THRESHOLD, 4 << 20)
    mallopt(M_TOP_PAD, 1 << 20)
  }

  /// Returns the free pages of all malloc arenas to the kernel. Without this call, memory that one thread has freed
  /// stays resident in that thread's arena, where other threads cannot use it.
  package static func releaseFreedPages() { malloc_trim(0) }

  /// Makes malloc grow its arenas in 4 MiB steps. By default they grow a page at a time, and those system calls take
  /// much of a short-lived process's run time.
  package static func growHeapsInLargeSteps() { mallopt(M_TOP_PAD, 4 << 20) }

  private static let openFilesResource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)

  private static var openFilesRlimit: rlimit {
    var limit = rlimit(rlim_cur: 1024, rlim_max: 1024)
    getrlimit(openFilesResource, &limit)
    return limit
  }
}
