// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The files that are embedded in the program, so that it needs nothing beside it.
#pragma once
#include <stddef.h>

/// All pages in the order of their codes, each with a NUL behind it.
const unsigned char *cpages_diagnostics(size_t *count);

/// An embedded file: its path in the repository, and its NUL-terminated text.
typedef struct {
    const char *path;
    const unsigned char *text;
} cpages_file;

/// The shipped runbooks, their tests, the incidents and the language pages.
const cpages_file *cpages_files(size_t *count);
