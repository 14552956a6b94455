// Selfheal
// SPDX-License-Identifier: Apache-2.0

// What the machine says of processes and of the files that they write.
#pragma once
#include <sys/types.h>

struct process {
    char state;
    pid_t parent;
    pid_t group;
    pid_t session;
    /// In ticks since boot: numbers of processes are used again, births are not.
    long long birth;
};

/// 0, or -1 when there is no such process.
int look_at(pid_t process, struct process *found);

/// Hundredths of a second since boot, time asleep included.
long long centiseconds(void);

/// Shows every live process; -1 when nobody can look.
int meet_all(void (*meet)(pid_t, const struct process *));

/// Cuts a stream's file that has grown too large to its beginning and its end, and says whether it did.
int trim(const char *folder, const char *stream, int output, long long kept);

/// Whether somebody besides us has the file open.
int is_written(int output);
