"""The README's runbook and configuration, on the servers of a shop."""

import os
import pwd

from deploy_tests.support import documents

from . import manual
from .shop import Shop
from .story import Story

RUNBOOK = "start_web"
# The hosts have neither sudo nor systemd.
SUDO = '#!/bin/sh\n[ "$1" != -n ] || shift\nexec "$@"\n'
SYSTEMCTL = """#!/bin/sh
[ "$1" = show ] || exec webctl "$1"
echo LoadState=loaded
if webctl status; then
    printf '%s\\n' ActiveState=active SubState=running
else
    printf '%s\\n' ActiveState=failed SubState=failed Result=signal ExecMainCode=2 ExecMainStatus=9
fi
"""


def install(story: Story) -> Shop:
    """Writes the README's files. Only the addresses, the login, the key's file, the delays and the metrics differ."""
    shop = Shop(story)
    story.write("bin/sudo", SUDO).chmod(0o755)
    story.write("bin/systemctl", SYSTEMCTL).chmod(0o755)
    story.write(f"{RUNBOOK}.yaml", manual.example(f"runbook: {RUNBOOK}").replace("for: 30s", "for: 2s"))
    (site,) = documents(manual.example("cluster:"))
    for node in site["cluster"]["nodes"]:
        node["host"] = shop.addresses[node["name"]]
    user = pwd.getpwuid(os.geteuid()).pw_name
    site["ssh"] |= {"user": user, "port": 2222, "identity_file": "id"}
    site["people"][0]["unix_user"] = user
    # The story counts the daemon's probes in its metrics.
    site["http"] |= {"listen": f"127.0.0.1:{story.port}", "metrics": {"enabled": True}, "allow_anonymous": ["metrics"]}
    story.write("selfheal.yaml", site | {"monitoring": {"interval": "1s"}})
    story.environment["SMS_GATEWAY"] = f"{story.phone.url}/sms"
    return shop
