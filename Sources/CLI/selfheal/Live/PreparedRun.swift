// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import ProjectFiles
import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine

/// A compiled runbook with the parameters and the configuration for a run.
struct PreparedRun {
    let binding: RunBinding
    let preview: PlanPreview

    /// Binds the runbook.
    ///
    /// If preflight checks fail, prints all problems and exits with status 2 before anything starts.
    ///
    /// A plan that is only displayed needs no secrets, because they are masked in it.
    static func load(
        _ path: String,
        run: RunID,
        parameters: [String],
        secretFiles: [String]? = nil,
        _ configuration: SelfhealConfiguration,
        incomplete: [IncompleteChannel] = [],
        isDryRun: Bool = false
    ) throws -> PreparedRun {
        let (loaded, written) = try self.compile(path, configuration)
        try configuration.requireClusterOrExit(for: written)
        let plan = try self.settle(written, by: configuration)
        let binding = RunBinding(
            run: run,
            plan: plan,
            parameters: try ParameterValues.read(parameters, for: plan),
            inventory: configuration.inventory(for: plan),
            requestedBy: configuration.localPrincipal.name,
            requesterMayApprove: configuration.requesterMayApprove,
            secrets: try secretFiles.flatMap { try ParameterValues.secrets(parameters, files: $0, for: plan) }
        )
        let preview = PlanPreview(of: binding)
        let mismatches = RunbookFit.mismatches(
            preview,
            of: binding,
            in: loaded,
            configuration,
            incomplete: incomplete,
            isDryRun: isDryRun
        )
        if configuration.hasSeveralClusters, !plan.spansClusters, mismatches.hasErrors {
            let names = configuration.declaredClusters.joined(separator: ", ")
            let own = configuration.inventory.clusterName
            Terminal.printMessage("the runbook does not fit cluster \(own); --cluster selects one of \(names)")
        }
        try self.expectNone(mismatches, in: loaded)
        return PreparedRun(binding: binding, preview: preview)
    }

    /// Compiles the runbook, or prints its errors and exits.
    static func compile(
        _ path: String,
        _ configuration: SelfhealConfiguration
    ) throws -> (file: RunbookFile, plan: Plan) {
        let loaded = RunbookFile.load(path).supplied(by: configuration)
        guard let plan = loaded.plan else {
            Terminal.printDiagnostics(loaded.diagnostics, in: loaded.files)
            throw loaded.failure
        }
        if let summary = loaded.warningSummary {
            Terminal.printMessage(summary)
        }
        return (loaded, plan)
    }

    /// Returns the plan with the configuration's settings applied, or prints their errors and exits with status 2.
    static func settle(_ plan: Plan, by configuration: SelfhealConfiguration) throws -> Plan {
        let settled = ResolvedPlan(plan, by: configuration)
        if !settled.diagnostics.isEmpty {
            let files = Set(settled.diagnostics.map(\.span.path)).compactMap { path -> SourceFile? in
                guard case .success(let bytes) = TextFile.read(path) else {
                    return nil
                }
                return SourceFile(path: path, text: String(decoding: bytes, as: UTF8.self))
            }
            Terminal.printDiagnostics(settled.diagnostics, in: files)
        }
        guard !settled.diagnostics.hasErrors else {
            Terminal.printMessage("the run was not started")
            throw ExitCode.askedWrongly
        }
        return settled.plan
    }

    private static func expectNone(_ diagnostics: [Diagnostic], in runbook: RunbookFile) throws {
        if !diagnostics.isEmpty {
            Terminal.printDiagnostics(diagnostics, in: runbook.files)
        }
        guard !diagnostics.hasErrors else {
            Terminal.printMessage("the run was not started")
            throw ExitCode.askedWrongly
        }
    }
}
