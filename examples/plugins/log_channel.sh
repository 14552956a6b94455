#!/bin/sh
# A channel plug-in: appends one line per notification to the file that its argument names. It needs jq.
set -eu

line=$(jq --raw-output '"\(.severity): \(.message | gsub("\n"; " "))"')
# Status 75 asks for another attempt.
printf '%s\n' "$line" >>"$1" || exit 75
