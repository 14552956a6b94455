// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The pages of docs/diagnostics, so that the program can explain itself wherever it is copied to.
#pragma once
#include <stddef.h>

/// All pages in the order of their codes, each with a NUL behind it.
const unsigned char *cpages_diagnostics(size_t *count);
