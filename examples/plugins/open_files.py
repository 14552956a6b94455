#!/usr/bin/env python3
"""A probe plug-in: reports how many of this machine's file handles are in use.

The input is the highest healthy percentage.
"""

import json
import sys
from pathlib import Path


def main() -> None:
    request = json.load(sys.stdin)
    limit = float(request["input"] or 90)
    used, _, most = (int(word) for word in Path("/proc/sys/fs/file-nr").read_text().split())
    percent = 100 * used / most
    reply = {"healthy": percent <= limit, "message": f"{used} of {most} file handles are in use", "used": used}
    json.dump(reply, sys.stdout)


if __name__ == "__main__":
    main()
