// Selfheal
// SPDX-License-Identifier: Apache-2.0

// The Swift runtime calls three functions that have a newer symbol version in Debian 12 than in RHEL 9. The linker would
// demand that version. These definitions take their place, and forward to the version that the running system has.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdlib.h>

#define HIDDEN __attribute__((visibility("hidden")))
#define CONDITION_WAIT "_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE"

static void *system_function(void *_Atomic *cache, const char *name) {
    void *function = *cache;
    if (function == NULL) {
        function = dlsym(RTLD_NEXT, name);
        if (function == NULL) abort();
        *cache = function;
    }
    return function;
}

HIDDEN double hypot(double x, double y) {
    static void *_Atomic cache;
    return ((double (*)(double, double))system_function(&cache, "hypot"))(x, y);
}

HIDDEN float hypotf(float x, float y) {
    static void *_Atomic cache;
    return ((float (*)(float, float))system_function(&cache, "hypotf"))(x, y);
}

/// `std::condition_variable::wait(std::unique_lock<std::mutex> &)`
HIDDEN void condition_wait(void *condition, void *lock) __asm__(CONDITION_WAIT);

void condition_wait(void *condition, void *lock) {
    static void *_Atomic cache;
    ((void (*)(void *, void *))system_function(&cache, CONDITION_WAIT))(condition, lock);
}
