// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// How brokers start, register and die.
extension SimulatedCluster {
    var usesKRaft: Bool {
        !self.controllerSeats.isEmpty
    }

    var usesZooKeeper: Bool {
        !self.cluster.members.isEmpty && !self.usesKRaft
    }

    /// The reason why no broker can register and the metadata is frozen, or `nil` if there is a quorum.
    var missingQuorum: String? {
        guard self.cluster.members.isEmpty || self.ensemble.hasQuorum else {
            return "ZooKeeper has no quorum"
        }
        return !self.usesKRaft || self.controllers.leader != nil ? nil : "the controllers have no leader"
    }

    var replicationText: String {
        let health = self.group.health()
        return "\(health.underReplicated) partitions under-replicated, \(health.offline) offline"
    }

    mutating func beginStart(ofBroker index: Int) {
        let broker = self.group.brokers[index]
        self.group.brokers[index].startup = .init(began: self.now, meetsStaleSession: broker.hasStaleSession)
        self.plan(.brokerStarted(index: index, life: broker.process.life), after: self.durations.startBroker)
    }

    /// The broker has loaded its logs and tries to register.
    mutating func finishStart(ofBroker index: Int) {
        let broker = self.group.brokers[index]
        if broker.startup.meetsStaleSession {
            self.giveUp(index, because: "its previous ZooKeeper session was still alive (NodeExists)")
        } else if broker.isDiskFull, broker.offlinePlacement == nil {
            self.giveUp(index, because: "its disk is full")
        } else if let missing = self.missingQuorum {
            let left = (broker.startup.began + self.durations.registration).elapsed(since: self.now)
            guard self.usesKRaft, left > .zero else {
                return self.giveUp(index, because: missing)
            }
            self.group.brokers[index].startup.waitsForQuorum = true
            self.plan(.brokerStarted(index: index, life: broker.process.life), after: .always(left))
        } else {
            self.settleShortLog(of: index)
            self.group.brokers[index].process.enter(.up)
            self.group.brokers[index].isDiskEmpty = false
            self.group.brokers[index].offlinePlacement = broker.isDiskFull ? broker.offlinePlacement : nil
            self.note("\(broker.name) accepts connections: \(self.replicationText)")
        }
    }

    private mutating func giveUp(_ index: Int, because reason: String) {
        self.group.brokers[index].process.enter(.down)
        self.note("\(self.group.brokers[index].name) exits: \(reason)")
    }

    /// A broker that is killed cannot close its ZooKeeper session, so it stays registered until the session expires.
    mutating func leaveSession(ofBroker index: Int) {
        let broker = self.group.brokers[index]
        guard self.usesZooKeeper, self.durations.session > .zero, broker.process.phase == .up, broker.isListed else {
            return
        }
        self.group.brokers[index].hasStaleSession = true
        self.plan(.sessionExpires(index: index), after: .always(self.durations.session))
    }

    /// Lets the brokers do what needs a quorum.
    mutating func settleBrokers() {
        guard self.missingQuorum == nil else {
            return
        }
        for index in self.group.brokers.indices {
            if self.group.brokers[index].process.phase == .starting, self.group.brokers[index].startup.waitsForQuorum {
                self.finishStart(ofBroker: index)
            }
            if self.group.brokers[index].blockedThreads > 0 {
                self.group.brokers[index].blockedThreads = 0
            }
        }
        if self.group.isMetadataOutdated {
            self.group.updateMetadata()
        }
        for index in self.group.brokersReadyToCatchUp {
            let life = self.group.brokers[index].process.life
            self.group.brokers[index].catchingUp = life
            self.plan(.brokerCaughtUp(index: index, life: life), after: self.durations.catchUp)
        }
    }
}
