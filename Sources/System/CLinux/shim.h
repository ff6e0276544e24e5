// Linux APIs that Swift's Glibc module omits: epoll, eventfd, signalfd, pidfds, prctl, and calls whose C types Swift
// cannot express.
//
// This header must not define a feature macro such as _GNU_SOURCE, because the system headers that it shares with Glibc
// must expand identically in both modules. Functions that need such a macro are therefore declared here by hand or
// called through syscall(2).
#pragma once
#include <fcntl.h>
#include <linux/sockios.h>
#include <linux/stat.h>
#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <spawn.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>

// Sets the calling thread's name (at most 15 bytes). Swift cannot call prctl directly, because it is variadic.
static inline int shim_name_thread(const char *name) { return prctl(PR_SET_NAME, (unsigned long)name, 0, 0, 0); }

// Returns the first occurrence of `needle`, or NULL.
extern void *memmem(const void *bytes, size_t count, const void *needle, size_t needle_count);
static inline const void *shim_find(const void *bytes, size_t count, const void *needle, size_t needle_count) {
  return memmem(bytes, count, needle, needle_count);
}

// Accepts a connection as a non-blocking, close-on-exec socket.
extern int accept4(int descriptor, struct sockaddr *address, socklen_t *length, int flags);
static inline int shim_accept(int descriptor, struct sockaddr *address, socklen_t *length) {
  return accept4(descriptor, address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

// Returns the PID of a Unix domain socket's peer, or 0 if it is unknown. `credentials` mirrors `struct ucred`.
static inline int shim_peer_process(int descriptor) {
  struct { int pid; unsigned user, group; } credentials = {0, 0, 0};
  socklen_t length = sizeof credentials;
  return getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &credentials, &length) == 0 ? credentials.pid : 0;
}

// Returns the number of bytes written to a TCP socket that the peer has not acknowledged, or 0 if it is unknown.
static inline int shim_unacknowledged_bytes(int descriptor) {
  int count = 0;
  return ioctl(descriptor, SIOCOUTQ, &count) == 0 ? count : 0;
}

// Creates a pipe with close-on-exec set atomically, so that a process spawned by another thread cannot inherit it.
extern int pipe2(int ends[2], int flags);
static inline int shim_pipe(int ends[2]) { return pipe2(ends, O_CLOEXEC); }

// Makes the spawned process close all descriptors from `first` upward. Requires glibc 2.34.
extern int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *actions, int first);
static inline int shim_spawn_closes_from(posix_spawn_file_actions_t *actions, int first) {
  return posix_spawn_file_actions_addclosefrom_np(actions, first);
}

// Mirrors `struct rlimit`: `now` is the soft limit, and `most` is the hard limit.
struct shim_limit { unsigned long now, most; };
// Sets another process's soft and hard limits on open files.
static inline int shim_limit_files(pid_t process, unsigned long count) {
  struct shim_limit limit = {count, count};
  return (int)syscall(SYS_prlimit64, process, 7 /* RLIMIT_NOFILE */, &limit, 0);
}

// Sets another process's soft RLIMIT_LOCKS, which its descendants inherit. Linux has not enforced this limit since 2.4,
// so the value can serve as a marker that identifies those processes.
static inline int shim_limit_locks(pid_t process, unsigned long number) {
  struct shim_limit limit;
  if (syscall(SYS_prlimit64, process, 10 /* RLIMIT_LOCKS */, 0, &limit) != 0) return -1;
  limit.now = number;
  return (int)syscall(SYS_prlimit64, process, 10, &limit, 0);
}

// Returns another process's soft RLIMIT_LOCKS, or RLIM_INFINITY if it cannot be read.
static inline unsigned long shim_locks_limit(pid_t process) {
  struct shim_limit limit;
  return syscall(SYS_prlimit64, process, 10 /* RLIMIT_LOCKS */, 0, &limit) == 0 ? limit.now : ~0UL;
}

// Writes at `offset`, and asks the kernel to drop the data from the page cache after writeback (Linux 6.14).
static inline long shim_write_uncached(int descriptor, const void *bytes, long count, long offset) {
  struct iovec part = {(void *)bytes, (size_t)count};
  return syscall(SYS_pwritev2, descriptor, &part, 1L, offset, 0L, 0x80 /* RWF_DONTCACHE */);
}

// Waits until all writes to the file system that contains `descriptor` are on disk.
extern int syncfs(int descriptor);

// Renames a file without replacing an existing one. Fails with EEXIST if the target exists, and with EINVAL if the file
// system does not support this mode, such as NFS.
static inline int shim_rename_exclusive(int from, const char *old_name, int to, const char *new_name) {
  return (int)syscall(SYS_renameat2, from, old_name, to, new_name, 1 /* RENAME_NOREPLACE */);
}

// Reads the birth time of an open file. Returns 0 if the kernel or the file system does not report it.
static inline int shim_birth_time(int descriptor, struct statx_timestamp *time) {
  struct statx status;
  if (syscall(SYS_statx, descriptor, "", 0x1000 /* AT_EMPTY_PATH */, STATX_BTIME, &status) != 0) return 0;
  *time = status.stx_btime;
  return (status.stx_mask & STATX_BTIME) != 0;
}

// Starts writeback of a range of a file, without waiting for it to finish.
extern int sync_file_range(int descriptor, __off64_t offset, __off64_t count, unsigned int flags);
static inline void shim_start_writeback(int descriptor, long offset, long count) {
  sync_file_range(descriptor, offset, count, 2 /* SYNC_FILE_RANGE_WRITE */);
}

// Creates an anonymous in-memory file, with close-on-exec set.
static inline int shim_memory_file(const char *name) {
  return (int)syscall(SYS_memfd_create, name, 1 /* MFD_CLOEXEC */);
}

// Atomically makes `descriptor` refer to the same file as `source`, with close-on-exec set.
static inline int shim_replace_descriptor(int descriptor, int source) {
  return (int)syscall(SYS_dup3, source, descriptor, O_CLOEXEC);
}

// Opens a close-on-exec descriptor that becomes readable when the process exits. Only newer C libraries wrap this call.
static inline int shim_pidfd_open(pid_t pid) { return (int)syscall(SYS_pidfd_open, pid, 0); }

// Makes the kernel send `signal` to the process group `group` when a pipe's last write end is closed, or when data is
// written to the pipe. `descriptor` is the pipe's read end.
static inline int shim_signal_group_at_close(int descriptor, pid_t group, int signal) {
  if (fcntl(descriptor, __F_SETSIG, signal) != 0 || fcntl(descriptor, F_SETOWN, -group) != 0) return -1;
  return fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_ASYNC);
}
