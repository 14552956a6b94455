// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The ``NodeRecord`` of each node that a run has probed, taken out or changed.
///
/// Whether a change may be sent, what an undo needs and what the ending says are all questions to these records.
struct NodeLedger: Hashable, Sendable {
    /// An index, which keeps a question from reading every node of a long roll.
    enum Group: Int, CaseIterable {
        case held
        case open
        case changing
        case mayBeReversed
        case mustStayStopped
        case failedOnce
        case obstructsUndos

        fileprivate func includes(_ node: NodeRecord) -> Bool {
            switch self {
            case .held: node.isHeld
            case .open: node.isOpen
            case .changing: node.changingSince != nil
            case .mayBeReversed: !node.possibleReversal.isEmpty
            case .mustStayStopped: node.stopCheck != nil
            case .failedOnce: node.hasFailedOnce
            case .obstructsUndos: node.work.map { !$0.barriers.isEmpty || $0.withholding != nil } ?? false
            }
        }
    }

    /// The name of the record for the work that is about no node.
    private static let run: NodeName = ""

    private var records: [NodeName: CopyOnWriteBox<NodeRecord>] = [:]
    /// The names in each ``Group``; only ``change(_:_:)`` writes them and the records, so they always agree.
    private var groups = Group.allCases.map { _ in Set<NodeName>() }
    /// The number of drains so far.
    var drainCount = 0

    subscript(name: NodeName) -> NodeRecord {
        _read {
            if let record = self.records[name] { yield record.value } else { yield NodeRecord(name) }
        }
    }

    /// Returns the records of a group, sorted by name.
    func all(_ group: Group) -> [NodeRecord] {
        self.groups[group.rawValue].sorted().map { self[$0] }
    }

    mutating func change(_ name: NodeName, _ body: (inout NodeRecord) -> Void) {
        var record = self.records.removeValue(forKey: name) ?? CopyOnWriteBox(NodeRecord(name))
        body(&record.value)
        self.records[name] = record
        for group in Group.allCases where group.includes(record.value) != self.groups[group.rawValue].contains(name) {
            self.groups[group.rawValue].formSymmetricDifference([name])
        }
    }

    // MARK: Watched nodes

    /// The watched nodes in no particular order.
    var watched: [NodeRecord] {
        self.records.values.map(\.value).filter(\.isWatched)
    }

    /// The nodes that must serve now and have not been seen to, sorted by name.
    var missing: [NodeRecord] {
        self.all(.open).filter { $0.isMissing && $0.changingSince == nil }
    }

    /// Begins to watch the machines of these nodes.
    mutating func watch(_ names: some Sequence<NodeName>, in binding: RunBinding) {
        for name in names.sorted() where !self[name].isWatched {
            let machine = binding.inventory.nodes(onMachineOf: name)
            for node in machine where !self[node.name].isWatched {
                self.change(node.name) { $0.watch(node, machine: machine.map(\.name), in: binding) }
            }
        }
    }

    /// Returns the watched nodes on the machines of these nodes, sorted by name.
    func machines(of names: some Sequence<NodeName>) -> [NodeRecord] {
        Set(names.flatMap { self[$0].machine }).sorted().map { self[$0] }
    }

    /// Changes a node if it is watched.
    mutating func update(_ name: NodeName, _ body: (inout NodeRecord) -> Void) {
        if self[name].isWatched {
            self.change(name, body)
        }
    }

    // MARK: Absences

    /// The takedowns by node name.
    var stops: [Absence] {
        self.all(.held).flatMap(\.stops)
    }

    /// The drains in the order in which they began.
    var drains: [Absence] {
        self.all(.held).flatMap(\.drains).sorted { $0.number < $1.number }
    }

    var stoppedNodes: [NodeName] {
        self.all(.held).filter { !$0.stops.isEmpty }.map(\.name)
    }

    /// Adds the absences that decide the run's outcome to a fingerprint.
    func mix(into fingerprint: inout StateFingerprint, canAct: Bool) {
        guard !self.groups[Group.held.rawValue].isEmpty else {
            return
        }
        let absences = self.groups[Group.held.rawValue].sorted().flatMap { self[$0].absences }
        for drain in absences.filter({ $0.kind == .drain }).sorted(by: { $0.number < $1.number }) {
            fingerprint.mix(drain.node.text)
            fingerprint.mix(drain.through?.text ?? "")
            fingerprint.mix(drain.isCertain)
        }
        for stop in absences where stop.state == .startFailed || canAct && stop.isStopped {
            fingerprint.mix(stop.node.text)
            fingerprint.mix(stop.state == .startFailed)
        }
    }

    // MARK: Work

    /// The work on a node, or for `nil` the work that is about no node.
    subscript(workOn node: NodeName?) -> NodeRecord.Work {
        get { self[node ?? Self.run].work ?? NodeRecord.Work() }
        set { self.change(node ?? Self.run) { $0.work = newValue } }
    }

    var hasObstaclesToUndos: Bool { !self.groups[Group.obstructsUndos.rawValue].isEmpty }

    /// The work on each node that a step has been about, in no particular order.
    var work: [(node: NodeName?, work: NodeRecord.Work)] {
        self.records.compactMap { name, record in record.value.work.map { (name == Self.run ? nil : name, $0) } }
    }
}
