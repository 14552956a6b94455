// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension Plan {
    /// The oldest format that can express the plan.
    package var oldestFormat: Int {
        if self.allSelections.contains(where: { $0.hasService != nil }) || self.zones != nil
            || self.alerts?.contains(where: { $0.job != nil }) == true
            || self.regions.contains(where: { $0.states.contains(where: \.action.needsFifthFormat) })
        {
            return 5
        }
        if self.regions.contains(where: { $0.states.contains(where: \.action.needsFourthFormat) })
            || self.locks.contains(where: { $0.sharing != nil }) || self.assumptions?.rollback != nil
        {
            return 4
        }
        guard self.skipsHeld == nil, self.assumptions?.liveWipes == nil,
            self.parameters.allSatisfy({ $0.pattern == nil }), self.triggers.allSatisfy({ $0.objection == nil }),
            !self.regions.contains(where: { $0.states.contains(where: \.needsThirdFormat) })
        else {
            return 3
        }
        let isSecond =
            self.reportTo != nil || self.headerNeedsSecondFormat || self.alertsNeedSecondFormat
            || self.regions.contains { $0.states.contains(where: \.needsSecondFormat) }
        return isSecond ? 2 : 1
    }

    private var alertsNeedSecondFormat: Bool {
        (self.alerts ?? []).contains { $0.identifiedBy != nil || $0.resolvedWhen != nil }
    }

    private var headerNeedsSecondFormat: Bool {
        self.description != nil || self.parameters.contains(where: \.kind.needsSecondFormat)
            || self.allSelections.contains { $0.labels != nil } || self.hasComputedLocks
            || self.triggers.contains { $0.title != nil || $0.computedHoldsFor != nil || $0.readsSymptoms }
            || self.assumptions?.summarized != nil
            || self.assumptions?.fullStop != nil || self.assumptions?.leftStopped != nil
            || self.assumptions?.callerNotifies != nil
            || self.properties.contains(where: \.needsSecondFormat)
    }
}

extension PlanAction {
    fileprivate var callsWithPattern: Bool {
        if case .call(let call) = self { call.parameters.contains { $0.pattern != nil } } else { false }
    }

    fileprivate var needsFifthFormat: Bool {
        if case .run(let action) = self { action.checkTime != nil } else { false }
    }

    fileprivate var needsFourthFormat: Bool {
        switch self {
        case .run(let action): action.scriptFile != nil
        case .call(let call): call.rollback != nil
        default: false
        }
    }

    fileprivate var reloads: Bool {
        if case .run(let action) = self, case .service(_, .reload) = action.command { true } else { false }
    }

    /// Whether its command or its probe has an argument `${{ ...list }}`.
    fileprivate var spreadsList: Bool {
        var words: [Template] = if case .ssh(let command, _)? = self.probe { command } else { [] }
        if case .run(let action) = self, case .command(let command) = action.command {
            words += command
        }
        return words.contains { $0.cel.spreadList != nil }
    }
}

extension PlanProperty {
    fileprivate var needsSecondFormat: Bool {
        switch self {
        case .exclusive, .everyChange: true
        default: false
        }
    }
}

extension PlanState {
    fileprivate var needsThirdFormat: Bool {
        self.uses != nil || self.action.spreadsList || self.action.reloads || self.action.affectsMachine
            || self.action.callsWithPattern || self.drains != nil || self.returns != nil
    }

    fileprivate var needsSecondFormat: Bool {
        if self.cleanup != nil || self.asks != nil || self.phases != nil || self.origin != nil {
            return true
        }
        if self.action.file != nil || self.action.callOutputs != nil || self.action.acting?.verify?.abortIf != nil {
            return true
        }
        return switch self.action {
        case .confirm: true
        case .wait(let action): action.meansUp != nil || action.abortIf != nil
        case .choose(let action): action.form != nil
        case .run(let action): action.expected != nil || action.batch.keepsGoing != nil || action.batch.isComputed
        case .forEach(let action): action.keepsGoing != nil || action.computedSerial != nil
        case .call(let action) where action.parameters.contains(where: \.kind.needsSecondFormat): true
        case .call(let action): action.regions.reportTo != nil
        default: false
        }
    }
}

extension PlanParameter.Kind {
    fileprivate var needsSecondFormat: Bool { self == .list || self.holdsNodes }
}
