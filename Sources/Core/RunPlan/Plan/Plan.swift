// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A compiled runbook: the state machine that is drawn, verified, simulated and executed.
///
/// A plan is plain data. Its states are grouped in regions, such as the main step list, each `for_each` body,
/// `on_failure` and `finally`. A state has an action, and a successor in its own region for every outcome, so each
/// region is a self-contained machine.
///
/// A plan contains exactly what determines a run's behaviour. Runs are pinned to the digest of its canonical JSON, and
/// approvals are bound to it.
package struct Plan: Hashable, Sendable, Codable {
    /// The format of new plans, which is incremented when older engines could not read a plan or would misread it.
    package static let formatVersion = 5

    /// The format of the version that compiled the plan; an engine refuses a newer one than its own.
    package var format = Plan.formatVersion
    package var runbook: String
    package var title: String
    package var severity: Severity
    package var owner: String?
    /// Prose for operators, with paragraphs and Markdown links.
    package var description: String?
    /// The path of the runbook, for positions in messages.
    ///
    /// It does not affect behaviour.
    package var source: String
    package var parameters: [PlanParameter] = []
    /// The settings that the configuration supplies, or `nil` if the runbook has none.
    package var settings: [PlanSetting]?
    /// The other clusters that its expressions name, or `nil` if there are none.
    package var clusters: [PlanClusterName]?
    /// The time zones that its expressions name, or `nil` if there are none.
    package var zones: [PlanZone]?
    package var selections: [Selection] = []
    package var locks: [PlanLock] = []
    package var autonomy: Autonomy = .approve
    /// Whether the runbook is designed for failures above the panic threshold.
    package var isForMassFailure = false
    /// The maximum age of the facts that a guard may use.
    package var fresh = Milliseconds.seconds(10)
    /// The maximum duration of the whole run.
    package var deadline: Milliseconds?
    package var triggers: [PlanTrigger] = []
    /// The alert, webhook and cron triggers, or `nil` if there are none.
    package var alerts: [PlanAlert]?
    package var properties: [PlanProperty] = []
    /// The assumptions for verification, or `nil` if the runbook states none.
    package var assumptions: PlanAssumptions?
    package var regions: [PlanRegion]
    package var onFailure: RegionID?
    /// Whether completed actions are undone before `on_failure` runs.
    ///
    /// `nil` means `false`.
    package var undoesOnFailure: Bool?
    package var finally: RegionID?
    /// The channels that receive the run's ending, or `nil` if there are none.
    package var reportTo: [String]?
    /// `true` if a run leaves out the nodes that are held when it starts; otherwise `nil`.
    package var skipsHeld: Bool?
    /// `true` if it is a job whose author has written `severity: warning`, which is also the default; otherwise `nil`.
    package var failsAsWarning: Bool?

    package init(runbook: String, title: String, severity: Severity, source: String, regions: [PlanRegion]) {
        self.runbook = runbook
        self.title = title
        self.severity = severity
        self.source = source
        self.regions = regions
    }

    package static let main = RegionID(0)

    /// The start of the name of the approval that the daemon adds before the first step.
    package static let entryGateName = "may_it_start"

    /// The start of the name of the step that ends the run without that approval.
    package static let entryRefusalName = "it_may_not"

    /// Whether the first step is the approval to start.
    package var hasEntryGate: Bool {
        guard let first = self[Plan.main].states.first, case .approve = first.action else {
            return false
        }
        return first.step.text.hasPrefix(Self.entryGateName)
    }

    package subscript(region: RegionID) -> PlanRegion {
        self.regions[region.index]
    }

    package subscript(state: StateID) -> PlanState {
        self.regions[state.region.index].states[state.index]
    }

    package func selection(named name: String) -> Selection? {
        self.selections.first { $0.name == name }
    }

    /// The number of steps that the author wrote.
    package var stateCount: Int {
        self.regions.reduce(0) { $0 + $1.states.count { $0.origin != .implied } }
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
        case description = "description"
        case source = "source"
        case parameters = "parameters"
        case settings = "settings"
        case clusters = "clusters"
        case zones = "zones"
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
        case reportTo = "reportTo"
        case skipsHeld = "skipsHeld"
        case failsAsWarning = "failsAsWarning"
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
    /// The one step that cleans up after another.
    case cleanup = "cleanup"
    case onFailure = "on_failure"
    case finally = "finally"
}

/// A list of states that is entered at its first state and exited at its end.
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

extension StepName {
    /// The title of a step that the daemon adds for the approval to start.
    package var entryGateTitle: String? {
        self.text.hasPrefix(Plan.entryGateName)
            ? "Approve the start" : self.text.hasPrefix(Plan.entryRefusalName) ? "Do not start" : nil
    }
}
