// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A compiled runbook: the state machine that is drawn, proved, rehearsed and executed.
///
/// A plan is a value without behaviour. Its states stand in regions: the main list of steps, the body of each `for_each`,
/// the `on_failure` and the `finally` lists. A state says what is done and, for every outcome, what comes next in its own
/// region; `next` never leaves a region, so a region is a machine by itself.
///
/// Everything that decides what is done is in here, and nothing else: the digest of the canonical JSON is what a run is
/// pinned to and what an approval is bound to.
package struct Plan: Hashable, Sendable, Codable {
    /// Raised when older engines could not read or would misread a plan.
    package static let formatVersion = 1

    package var format = Plan.formatVersion
    package var runbook: String
    package var title: String
    package var severity: Severity
    package var owner: String?
    /// Where the runbook was read from, for places in messages; no part of its meaning.
    package var source: String
    package var parameters: [PlanParameter] = []
    /// What the configuration decides; nothing when it reads none.
    package var settings: [PlanSetting]?
    /// The other clusters that its expressions name; nothing when there are none.
    package var clusters: [PlanClusterName]?
    package var selections: [Selection] = []
    package var locks: [PlanLock] = []
    package var autonomy: Autonomy = .approve
    /// Written for more than the panic threshold being down.
    package var isForMassFailure = false
    /// How old facts may be when a guard is evaluated.
    package var fresh = Milliseconds.seconds(10)
    /// The longest the run may take in all.
    package var deadline: Milliseconds?
    package var triggers: [PlanTrigger] = []
    /// Triggers that are sent to us, and times; nothing when there are none.
    package var alerts: [PlanAlert]?
    package var properties: [PlanProperty] = []
    /// What its proof assumes; nothing when it says nothing of it.
    package var assumptions: PlanAssumptions?
    package var regions: [PlanRegion]
    package var onFailure: RegionID?
    /// Whether what happened is undone before `on_failure` is walked; nothing means no.
    package var undoesOnFailure: Bool?
    package var finally: RegionID?

    package init(runbook: String, title: String, severity: Severity, source: String, regions: [PlanRegion]) {
        self.runbook = runbook
        self.title = title
        self.severity = severity
        self.source = source
        self.regions = regions
    }

    package static let main = RegionID(0)

    package subscript(region: RegionID) -> PlanRegion {
        self.regions[region.index]
    }

    package subscript(state: StateID) -> PlanState {
        self.regions[state.region.index].states[state.index]
    }

    package func selection(named name: String) -> Selection? {
        self.selections.first { $0.name == name }
    }

    package var stateCount: Int {
        self.regions.reduce(0) { $0 + $1.states.count }
    }

    /// Every state of every region, in the order the runbook has them.
    package var states: [(id: StateID, state: PlanState)] {
        self.regions.flatMap { region in
            region.states.enumerated().map { (StateID(region: region.id, index: $0.offset), $0.element) }
        }
    }

    private enum CodingKeys: String, CodingKey {
        case format = "format"
        case runbook = "runbook"
        case title = "title"
        case severity = "severity"
        case owner = "owner"
        case source = "source"
        case parameters = "parameters"
        case settings = "settings"
        case clusters = "clusters"
        case selections = "selections"
        case locks = "locks"
        case autonomy = "autonomy"
        case isForMassFailure = "isForMassFailure"
        case fresh = "fresh"
        case deadline = "deadline"
        case triggers = "triggers"
        case alerts = "alerts"
        case properties = "properties"
        case assumptions = "assumptions"
        case regions = "regions"
        case onFailure = "onFailure"
        case undoesOnFailure = "undoesOnFailure"
        case finally = "finally"
    }
}

package struct RegionID: Hashable, Sendable, Codable {
    package let index: Int

    package init(_ index: Int) {
        self.index = index
    }

    package init(from decoder: any Decoder) throws {
        self.index = try decoder.singleValueContainer().decode(Int.self)
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.index)
    }
}

package struct StateID: Hashable, Sendable, Codable {
    package let region: RegionID
    package let index: Int

    package init(region: RegionID, index: Int) {
        self.region = region
        self.index = index
    }

    private enum CodingKeys: String, CodingKey {
        case region = "region"
        case index = "index"
    }
}

package enum RegionRole: String, Hashable, Sendable, Codable {
    case main = "main"
    case loop = "loop"
    /// A branch of `parallel`.
    case branch = "branch"
    /// The main list of a runbook that is called.
    case called = "called"
    /// The one step that undoes another.
    case undo = "undo"
    case onFailure = "on_failure"
    case finally = "finally"
}

/// A list of states that is entered at its first and left at its end.
package struct PlanRegion: Hashable, Sendable, Codable {
    package var id: RegionID
    package var role: RegionRole
    package var states: [PlanState]

    package init(id: RegionID, role: RegionRole, states: [PlanState]) {
        self.id = id
        self.role = role
        self.states = states
    }

    private enum CodingKeys: String, CodingKey {
        case id = "id"
        case role = "role"
        case states = "states"
    }
}
