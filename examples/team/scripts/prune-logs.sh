#!/bin/sh
set -eu
find "$HOME/logs" -name '*.log' -mtime "+$DAYS" -delete -printf 'deleted %f\n'
