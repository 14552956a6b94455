// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A plan with everything that a run is pinned to: its parameters, inventory and requester.
///
/// Approvals are bound to the digest of its canonical JSON, which changes with any parameter, target or plan change.
package struct RunBinding: Hashable, Sendable, Codable {

    /// The choice of the site that lets a run start on the evidence of its trigger.
    package enum EvidenceStart: String, Hashable, Sendable, Codable {
        /// `autonomy: automatic`, which leaves the runbook's gates in place.
        case automatic = "automatic"
        /// `watch.unattended_repairs`.
        case unattendedRepairs = "unattendedRepairs"
    }

    package var run: RunID
    package var plan: Plan
    package var parameters: [String: Fact]
    /// The references of the secret parameters.
    ///
    /// Their values are not stored.
    package var secrets: [String: SecretReference]?
    package var inventory: Inventory
    package var requestedBy: PersonName
    /// Whether the requester may vote at the run's gates.
    package var requesterMayApprove: Bool
    /// The incident of the problem that a triggered run works on, or `nil` if its notifications stand alone.
    package var incident: String?
    /// The work of the run that this one retries, or `nil` if it is no retry.
    package var retry: EarlierWork?
    /// Whether the run pauses before each command; `nil` means `false`.
    package var isStepwise: Bool?
    /// The time of a start with `--force`, which overrides the holds that had been placed by then.
    package var forcedAt: Instant?
    /// A description of each hold that `--force` has overridden at the start, or `nil` if there was none.
    package var forcedHolds: [String]?
    /// The sorted nodes that the run's commands, waits and loops pass over, or `nil` if there are none.
    package var leftOut: [NodeName]?
    /// Whether the run is a job, which a schedule or a webhook with `job: true` has started; `nil` means `false`.
    package var isJob: Bool?
    /// Set if the evidence of its trigger has started it without an approval.
    package var onEvidence: EvidenceStart?
    /// The subject and the harm that a triggered run was started for, such as `web2 is down`.
    package var headline: String?
    /// The commit of its runbook, or `nil` if that is not in a git checkout.
    package var revision: ProjectRevision?
    /// The interval of the monitors that have none of their own, or `nil` for the default.
    package var monitorInterval: Milliseconds?
    /// The facts on which its trigger's condition fired, by the node's name; `nil` unless a condition has started it.
    package var triggerFacts: [String: [String: Fact]]?
    /// The needs of its gates that the people configured at its start cannot meet, or `nil` if there are none.
    package var approverShortages: [ApproverShortage]?
    /// The reasons that its start needed an approval, which include any risk to data; `nil` if there were none.
    package var startReasons: String?
    /// `nil` unless an outdated request has started again as this run.
    package var restart: RequestRestart?

    package init(
        run: RunID,
        plan: Plan,
        parameters: [String: Fact],
        inventory: Inventory,
        requestedBy: PersonName,
        requesterMayApprove: Bool = false,
        secrets: [String: SecretReference]? = nil
    ) {
        self.run = run
        self.plan = plan
        self.parameters = parameters
        self.secrets = secrets
        self.inventory = inventory
        self.inventory.roles = plan.roles(configured: inventory.roles)
        self.requestedBy = requestedBy
        self.requesterMayApprove = requesterMayApprove
    }

    /// The requester of the runs that triggers and schedules start.
    package static let daemonName: PersonName = "selfheal serve"

    /// `sha256:…` of the canonical JSON.
    package var digest: String {
        ContentDigest.text(of: self)
    }

    /// Returns the canonical JSON, reusing the plan's encoding, which is most of it and is shared between runs.
    package func canonicalBytes(withPlan plan: [UInt8]) throws -> [UInt8] {
        let rest = Rest(
            run: self.run,
            parameters: self.parameters,
            secrets: self.secrets,
            inventory: self.inventory,
            requestedBy: self.requestedBy,
            requesterMayApprove: self.requesterMayApprove,
            incident: self.incident,
            retry: self.retry,
            isStepwise: self.isStepwise,
            forcedAt: self.forcedAt,
            forcedHolds: self.forcedHolds,
            leftOut: self.leftOut,
            isJob: self.isJob,
            onEvidence: self.onEvidence,
            headline: self.headline,
            revision: self.revision,
            monitorInterval: self.monitorInterval,
            triggerFacts: self.triggerFacts,
            approverShortages: self.approverShortages,
            startReasons: self.startReasons,
            restart: self.restart
        )
        let values = try JSONEncoding.encode(rest).members ?? []
        var members = values.map { (name: $0.name, bytes: $0.value.canonicalBytes) }
        members.append(("plan", plan))
        members.sort { $0.name < $1.name }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(members.reduce(2) { $0 + $1.name.utf8.count + $1.bytes.count + 4 })
        for member in members {
            bytes.append(UInt8(ascii: bytes.isEmpty ? "{" : ","))
            bytes += "\"\(member.name)\":".utf8
            bytes += member.bytes
        }
        bytes.append(UInt8(ascii: "}"))
        return bytes
    }

    /// Everything but the plan, under the same names.
    private struct Rest: Encodable {
        let run: RunID
        let parameters: [String: Fact]
        let secrets: [String: SecretReference]?
        let inventory: Inventory
        let requestedBy: PersonName
        let requesterMayApprove: Bool
        let incident: String?
        let retry: EarlierWork?
        let isStepwise: Bool?
        let forcedAt: Instant?
        let forcedHolds: [String]?
        let leftOut: [NodeName]?
        let isJob: Bool?
        let onEvidence: EvidenceStart?
        let headline: String?
        let revision: ProjectRevision?
        let monitorInterval: Milliseconds?
        let triggerFacts: [String: [String: Fact]]?
        let approverShortages: [ApproverShortage]?
        let startReasons: String?
        let restart: RequestRestart?

        private enum CodingKeys: String, CodingKey {
            case run = "run"
            case parameters = "parameters"
            case secrets = "secrets"
            case inventory = "inventory"
            case requestedBy = "requestedBy"
            case requesterMayApprove = "requesterMayApprove"
            case incident = "incident"
            case retry = "retry"
            case isStepwise = "isStepwise"
            case forcedAt = "forcedAt"
            case forcedHolds = "forcedHolds"
            case leftOut = "leftOut"
            case isJob = "isScheduled"
            case onEvidence = "onEvidence"
            case headline = "headline"
            case revision = "revision"
            case monitorInterval = "monitorInterval"
            case triggerFacts = "triggerFacts"
            case approverShortages = "approverShortages"
            case startReasons = "startReasons"
            case restart = "restart"
        }
    }

    /// The displayable parameters, sorted by name.
    ///
    /// A secret is shown as its reference.
    package var shownParameters: [(name: String, text: String)] {
        let all = self.parameters.mapValues(\.text).merging((self.secrets ?? [:]).mapValues(\.text)) { first, _ in first
        }
        return all.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    private enum CodingKeys: String, CodingKey {
        case run = "run"
        case plan = "plan"
        case parameters = "parameters"
        case secrets = "secrets"
        case inventory = "inventory"
        case requestedBy = "requestedBy"
        case requesterMayApprove = "requesterMayApprove"
        case incident = "incident"
        case retry = "retry"
        case isStepwise = "isStepwise"
        case forcedAt = "forcedAt"
        case forcedHolds = "forcedHolds"
        case leftOut = "leftOut"
        case isJob = "isScheduled"
        case onEvidence = "onEvidence"
        case headline = "headline"
        case revision = "revision"
        case monitorInterval = "monitorInterval"
        case triggerFacts = "triggerFacts"
        case approverShortages = "approverShortages"
        case startReasons = "startReasons"
        case restart = "restart"
    }
}

/// The location of a secret, which is read each time that it is needed.
package enum SecretReference: Hashable, Sendable {
    case environment(String)
    case file(String)
    case external(ExternalKey)

    /// Parses `${NAME}`, `${file:PATH}`, `${vault:PATH#KEY}` or `${consul:KEY}`.
    ///
    /// Any other text would be the secret itself, and is rejected.
    package init?(text: String) {
        guard text.hasPrefix("${"), text.hasSuffix("}") else {
            return nil
        }
        let inside = String(text.dropFirst(2).dropLast())
        if inside.hasPrefix("file:"), inside.count > 5 {
            self = .file(String(inside.dropFirst(5)))
        } else if let key = ExternalKey(name: inside) {
            self = .external(key)
        } else if !inside.isEmpty, inside.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }) {
            self = .environment(inside)
        } else {
            return nil
        }
    }

    package var text: String {
        switch self {
        case .environment(let name): "${\(name)}"
        case .file(let path): "${file:\(path)}"
        case .external(let key): "${\(key.name)}"
        }
    }
}

extension SecretReference: Codable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let reference = SecretReference(text: text) else {
            throw DecodingError.dataCorruptedError(
                in: container,
                debugDescription: "this is not a reference to a secret"
            )
        }
        self = reference
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.text)
    }
}

extension Plan {
    /// The `sha256:…` digest of the canonical JSON, which does not depend on the file's path.
    package var digest: String {
        var copy = self
        copy.source = ""
        return ContentDigest.text(of: copy)
    }
}

extension ContentDigest {
    fileprivate static func text(of value: some Encodable) -> String {
        do {
            return ContentDigest(of: try JSONEncoding.encode(value).canonicalBytes).description
        } catch {
            preconditionFailure("plans and bindings hold nothing that JSON cannot say: \(error)")
        }
    }
}

extension RunBinding {
    /// The values of the parameters of type `node`.
    package var parameterNodes: [NodeName] {
        self.plan.parameters.filter { if case .node = $0.kind { true } else { false } }.compactMap {
            self.parameters[$0.name]
        }.map { NodeName($0.text) }
    }

    /// The nodes in the parameters of the types `node` and `nodes`.
    package var allParameterNodes: [NodeName] {
        self.plan.parameters.filter(\.kind.holdsNodes).flatMap { parameter in
            self.parameters[parameter.name].map(parameter.nodeNames) ?? []
        }
    }
}
