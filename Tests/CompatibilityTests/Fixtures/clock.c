// Selfheal
// SPDX-License-Identifier: Apache-2.0

// A preloaded library that adds OFFSET seconds to the wall clock. libfaketime would also move the deadlines of monotonic timers.
#define _GNU_SOURCE
#include <semaphore.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// Without -DOFFSET, the variable CLOCK_OFFSET has the seconds.
#ifndef OFFSET
static long offset;
#define OFFSET offset

__attribute__((constructor)) static void read_offset(void) {
    const char *text = getenv("CLOCK_OFFSET");
    if (text) offset = atol(text);
}
#endif

int clock_gettime(clockid_t clock, struct timespec *now) {
    int result = (int)syscall(SYS_clock_gettime, clock, now);
    if (result == 0 && clock == CLOCK_REALTIME) now->tv_sec += OFFSET;
    return result;
}

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec real = {deadline->tv_sec - (OFFSET), deadline->tv_nsec};
    return sem_clockwait(semaphore, CLOCK_REALTIME, &real);
}
