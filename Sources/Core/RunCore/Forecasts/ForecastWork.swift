// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// One kind of change with its nodes, such as `start zookeeper on zk2 and zk3`.
struct ForecastWork: Sendable {
    private static let nodeLimit = 4

    let effect: EffectClass
    /// The words before the nodes.
    let verb: String
    /// The word between the verb and the nodes, with its space.
    private var link = " on"
    var nodes: [NodeName]
    /// The words for further nodes, which are not known yet.
    var unknownNodes: String?

    init(_ effect: EffectClass, on nodes: [NodeName], at id: StateID, in plan: Plan) {
        (self.effect, self.nodes) = (effect, nodes)
        let (state, role) = (plan[id], plan[id.region].role)
        var hasTargets = false
        if case .run(let action) = state.action {
            hasTargets = action.targets != nil
            if case .service(let name, let verb) = action.command {
                self.verb = "\(verb.rawValue) \(name == Service.ownName ? "the service" : name)"
                return
            }
        }
        if hasTargets, state.title == nil, let verb = effect.verb {
            (self.verb, self.link) = (verb, "")
            return
        }
        self.link = hasTargets ? " on" : " for"
        if state.title == nil, role == .undo || role == .cleanup, let owner = plan.owner(of: id.region) {
            self.verb = "\(role == .undo ? "undo" : "clean up after") '\(owner.words)'"
        } else if state.title == nil, effect == .changes, let title = plan.title(ofCallAround: id.region) {
            self.verb = "run '\(title)'"
        } else {
            self.verb = state.title == nil && state.origin != nil ? state.words.lowercased() : "run '\(state.words)'"
        }
    }

    init(_ act: Action, at id: StateID, in plan: Plan) {
        let nodes = act.target.map { [$0] } ?? act.namedNodes.inNaturalOrder
        self.init(act.effectClass, on: nodes.filter { !$0.isPlaceholder }, at: id, in: plan)
        self.unknownNodes = act.target?.isPlaceholder == true ? "nodes chosen later" : nil
    }

    mutating func add(_ other: Self) {
        self.nodes += other.nodes.filter { !self.nodes.contains($0) }
        self.unknownNodes = self.unknownNodes ?? other.unknownNodes
    }

    /// Its importance to an approver: the harm, and then whether it changes nodes.
    var rank: Int {
        self.effect.harm * 2 + (self.nodesText == nil ? 0 : 1)
    }

    var text: String {
        self.nodesText.map { "\(self.verb)\(self.link) \($0)" } ?? self.verb
    }

    var nodesText: String? {
        let shown = self.nodes.prefix(self.nodes.count > Self.nodeLimit ? Self.nodeLimit - 1 : Self.nodeLimit)
        let more = shown.count < self.nodes.count ? "\(self.nodes.count - shown.count) more" : nil
        let names = shown.map(\.text) + [more, self.unknownNodes].compactMap { $0 }
        return names.last.map { "\(names.dropLast().joined(separator: ", "))\(names.count > 1 ? " and " : "")\($0)" }
    }
}

extension Plan {
    /// Returns the title of the innermost call that has this list, which says why a building block is used.
    fileprivate func title(ofCallAround region: RegionID) -> String? {
        guard region != Plan.main,
            let (id, state) = self.states.first(where: { $0.state.action.regions.contains(region) })
        else {
            return nil
        }
        return if case .call = state.action { state.title } else { self.title(ofCallAround: id.region) }
    }
}

extension EffectClass {
    /// The verb before a node, or `nil` if the command's target is often not the node that it affects.
    fileprivate var verb: String? {
        switch self {
        case .starts: "start"
        case .stops: "stop"
        case .restarts: "restart"
        case .wipes: "wipe data on"
        case .reads, .changes, .movesData, .promotes, .fences: nil
        }
    }

    /// The rank of the harm that it can do.
    var harm: Int {
        switch self {
        case .reads, .changes: 0
        case .starts: 1
        case .restarts: 2
        case .stops: 3
        case .fences: 4
        case .movesData: 5
        case .promotes: 6
        case .wipes: 7
        }
    }
}
