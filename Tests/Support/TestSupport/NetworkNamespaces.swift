// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Whether this process can create a network namespace and use nftables in it.
package let canFilterInPrivateNetwork: Bool = {
    let trial = """
        PATH=$PATH:/usr/sbin:/sbin
        ip link set lo up && nft 'add table inet test; add chain inet test swallow { type filter hook input priority 0; }'
        """
    return (try? runProgram("/usr/bin/unshare", ["--net", "/bin/sh", "-c", trial])) == 0
}()
