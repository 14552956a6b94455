// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One of the daemons that share a store.
package struct Instance: Hashable, Sendable {
    package var id: String
    /// The address of its HTTP listener, if the configuration lists it.
    package var url: String?
    package var version: String
    package var weight: Int
    package var isStandby: Bool
    /// Whether it has reported to the store within the lease time.
    package var isAlive: Bool

    package init(id: String, url: String?, version: String, weight: Int, isStandby: Bool, isAlive: Bool) {
        self.id = id
        self.url = url
        self.version = version
        self.weight = weight
        self.isStandby = isStandby
        self.isAlive = isAlive
    }
}

/// The instances and their leader, as one of them last read them from the store.
package struct InstanceView: Hashable, Sendable {
    /// The id of the instance that read it.
    package var own: String
    /// The holder of an unexpired lease.
    package var leader: Instance?
    package var term: UInt64
    package var instances: [Instance]
    /// The key with which instances authenticate their requests to each other.
    package var peerKey: Secret<String>?
    /// The reason why the store cannot be read; the other properties then have their last known values.
    package var storeProblem: String?
    /// The files of each instance by its id; an older version reports none.
    package var digests: [String: FileDigests] = [:]

    package init(
        own: String,
        leader: Instance? = nil,
        term: UInt64 = 0,
        instances: [Instance] = [],
        peerKey: Secret<String>? = nil,
        storeProblem: String? = nil
    ) {
        self.own = own
        self.leader = leader
        self.term = term
        self.instances = instances
        self.peerKey = peerKey
        self.storeProblem = storeProblem
    }
}
