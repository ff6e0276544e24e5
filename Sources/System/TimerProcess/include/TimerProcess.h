// The helper process of `KillTimer`. It is this program, started again with the arguments `timer_process_name()` and a
// clock ID. A constructor takes over before `main`, so every program that embeds a node has the helper.
//
// The helper writes one byte to stdout when it is ready. It then reads deadlines from stdin, as native 64-bit
// nanoseconds of the clock, and the kernel kills it at the latest one that it has read. It never writes to stderr.
#pragma once

const char *timer_process_name(void);
