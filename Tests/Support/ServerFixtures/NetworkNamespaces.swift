// Selfheal
// SPDX-License-Identifier: Apache-2.0

import TestSupport

/// Whether this process can create a network namespace and use nftables in it.
package func canFilterInPrivateNetwork() async -> Bool {
    let trial = """
        PATH=$PATH:/usr/sbin:/sbin
        ip link set lo up && nft 'add table inet test; add chain inet test swallow { type filter hook input priority 0; }'
        """
    return (try? await runProgram("/usr/bin/unshare", ["--net", "/bin/sh", "-c", trial])) == 0
}
