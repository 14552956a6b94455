// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
package import LiveProbes
import RunCore
package import RunPlan
package import RunStorage
import RunVocabulary
import RunbookSource
package import SelfhealConfiguration
import SystemIO

extension FailoverContext {
    /// Reads the store, or returns `nil` if there is none.
    package typealias Reader = @Sendable (_ key: String) async -> String?

    /// Creates the context of a run.
    ///
    /// The plan's settings, which the run keeps, override the configuration's.
    package init(of binding: RunBinding, _ configuration: SelfhealConfiguration, reading read: @escaping Reader) {
        let texts =
            configuration.settings.map { ($0.name.value, $0.value.value) }
            + binding.plan.allSettings.map { ($0.setting.name, $0.setting.value.text) }
        var used: [Secret<String>] = []
        let values = Dictionary(texts) { _, last in last }.mapValues {
            (try? configuration.secrets.reveal($0, used: &used)) ?? $0
        }
        // The aliases belong to the configured order, also in a failover from the secondary.
        let pair = FailoverPair(of: binding.plan)
        let isReversed = pair?.reversed.allSatisfy { binding.parameters[$0.key] == $0.value } == true
        let (primary, secondary) = configuration.failoverPair(
            or: (isReversed ? pair?.forward : nil) ?? binding.parameters
        )
        self.init(holder: binding.failoverLockHolder.text) {
            Result { () throws(FailoverSettings.Invalid) in
                try FailoverSettings(values, primary: primary, secondary: secondary)
            }
        }
        self.inheritsLock = binding.failoverLockHolder != binding.run
        self.measuresFences = configuration.hasBuiltInFailover && !binding.plan.takesFailoverLock
        self.usesSitePrograms = configuration.usesSitePrograms
        self.measurement = { source in
            await read(StateKeys.measurement(of: source).name).flatMap {
                try? JSONDecoding.decode(Measurement.self, from: JSON(parsing: $0))
            }
        }
        self.absentApprovers = { [plan = binding.plan] in
            configuration.absentApprovers(of: plan, credentials: await read(StateKeys.credentialsName))
        }
    }
}

extension StateKeys {
    /// The key of the tokens and sessions, which the control service writes.
    package static let credentialsName = "credentials"

    package static func measurement(of cluster: String) -> StateKey<Measurement> {
        StateKey(rebuildableJSON: "measurement of \(cluster)")
    }

    /// Set from the moment that a run has taken the failover lock until it has released it.
    static func failoverLock(of run: RunID) -> StateKey<String> {
        StateKey(text: "failover lock of \(run)")
    }
}

extension Plan {
    /// Whether it is a move, which has its own checks.
    var takesFailoverLock: Bool {
        self.states.contains { _, state in
            guard case .run(let action) = state.action, case .command(let words) = action.command else { return false }
            return words.map(\.text).starts(with: FailoverCommand.prefix + ["lock"])
        }
    }
}

extension RunBinding {
    /// The run that holds the failover lock for this one, which for a retry is the run that took it.
    var failoverLockHolder: RunID {
        let lock = FailoverCommand.prefix + ["lock"]
        let taken = self.retry?.commands.last {
            $0.state.isCompleted && ActionRendering.isSummary($0.summary, ofCommandStartingWith: lock)
        }
        return taken?.run ?? self.run
    }
}

extension SelfhealConfiguration {
    /// Returns the approvers of the plan's gates of whom no one can sign in.
    fileprivate func absentApprovers(of plan: Plan, credentials: String?) -> [String] {
        let now = SystemWallClock().now.milliseconds
        let holders = (credentials.flatMap { try? JSON(parsing: $0) }?.arrayValue ?? [])
            .filter { $0["kind"] == "token" && $0["expires_at"]?.intValue ?? 0 > now }.compactMap {
                $0["person"]?.stringValue
            }
        let able = self.possibleApprovers.filter { person in
            self.allowsSpeakingForOthers || holders.contains(person.name.text)
                || [person.unixUser, person.certificate, person.oidcSubject, person.slack].contains { $0 != nil }
        }
        let absent = plan.states.flatMap { _, state -> [Approver] in
            guard case .approve(let gate) = state.action,
                able.count(where: { gate.from.contains(where: $0.fits) }) < gate.needed
            else {
                return []
            }
            return gate.from
        }
        return Set(absent.map(\.text)).sorted()
    }
}

extension Engine {
    /// Returns a probe runner that can also assess a failover.
    package func probeRunner(for binding: RunBinding) -> LiveProbeRunner {
        var runner = self.probeRunner
        runner.failover = FailoverContext(of: binding, self.configuration) { [store = self.store] in
            try? await store.setting($0)
        }
        return runner
    }
}

extension StoreState {
    /// Reads the store without an engine.
    package var settingReader: FailoverContext.Reader {
        { [configuration = self.configuration] key in
            await StoreState(configuration: configuration).read { try await $0.setting(key) } ?? nil
        }
    }
}
