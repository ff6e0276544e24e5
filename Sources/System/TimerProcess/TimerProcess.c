#include "TimerProcess.h"

#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

const char *timer_process_name(void) { return "ignareo-timer"; }

// glibc passes the arguments of `main` to constructors too.
__attribute__((constructor)) static void run_if_helper(int count, char **arguments) {
  if (count != 2 || strcmp(arguments[0], timer_process_name()) != 0) return;
  // The helper's exit kills other processes, so it must survive a `pkill ignareo` that is meant to drain the node.
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, NULL);
  prctl(PR_SET_NAME, timer_process_name());

  timer_t timer;
  struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
  if (timer_create(atoi(arguments[1]), &event, &timer) != 0 || write(STDOUT_FILENO, "\n", 1) != 1) _exit(1);
  int64_t deadline;
  while (fread(&deadline, sizeof deadline, 1, stdin) == 1) {
    struct itimerspec time = {.it_value = {deadline / 1000000000, deadline % 1000000000}};
    timer_settime(timer, TIMER_ABSTIME, &time, NULL);
  }
  // The parent is exiting. Once it has closed its ends of the pipe, the helper's exit signals no process.
  poll(&(struct pollfd){.fd = STDERR_FILENO}, 1, -1);
  _exit(0);
}
