#!/usr/bin/env bash
# Selfheal's side of a comparison of probers. SELFHEAL names the release build; WatchBenchmark is in the same directory.
#   COUNT PORT WIDTH        probes COUNT consecutive ports from 127.0.0.77:PORT once, WIDTH at a time: connect, "ruok", "imok"
# The real daemon probes, with its own store, so the results include its scheduler, health model and metrics.
set -euo pipefail
selfheal=${SELFHEAL:?name the selfheal binary}

if [ $# != 3 ]; then
    sed -n '2,4p' "$0" >&2
    exit 2
fi
exec "$(dirname "$selfheal")/WatchBenchmark" round "$1" "$2" "$3"
