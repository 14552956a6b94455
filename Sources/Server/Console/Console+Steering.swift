// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// Pausing, continuing and retrying runs.
extension Console {
    /// Returns the fields of the controls on a run's page.
    static func steering(of run: RunDetail, for principal: Principal) -> Fields {
        func control(_ action: Permission.Action, if applies: Bool) -> Fields? {
            applies
                ? Fields(control: action, on: run.summary.runbook, inEach: run.summary.clusters, for: principal) : nil
        }
        let pause = run.pause.map { pause -> Fields in
            [
                "text": pause.reason.printableLines, "since": pause.since, "offersSkip": pause.offersSkip,
                "resume": control(.pause, if: pause.causes.contains { $0 != "freeze" }),
                "label": pause.causes.contains("question")
                    ? "Yes" : pause.causes.contains("step") ? "Send it" : "Continue",
            ]
        }
        let hasEndedEarly = run.summary.outcome.map { $0 != "succeeded" && $0 != "not_needed" } ?? false
        return [
            "pause": pause,
            "pausing": control(
                .pause,
                if: run.summary.outcome == nil && run.pause?.causes.allSatisfy { $0 == "freeze" } ?? true
            ),
            "retry": control(.start, if: hasEndedEarly && run.retriedBy == nil && run.isAdHoc == nil),
            "canUndo": run.canUndo ?? false,
            "nodeResults": (run.nodeResults ?? []).map { $0.prefix(1).uppercased() + $0.dropFirst().printableLines },
            "leftBehind": (run.leftBehind ?? []).map(\.printableLines), "retryOf": run.retryOf,
            "retriedBy": run.retriedBy,
        ]
    }

    func pause(_ visit: Visit) async throws -> HTTPAnswer {
        let request = OperatorRequest.pause(run: visit[path: "run"], because: visit.form["reason"] ?? "")
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "runs/\(request.run.percentEncoded)")
    }

    func resume(_ visit: Visit) async throws -> HTTPAnswer {
        let since = visit.form["since"].flatMap { Int64($0) }
        let request = OperatorRequest.resume(run: visit[path: "run"], skips: visit.form["skip"] != nil, since: since)
        _ = try await self.control.perform(request, as: visit.principal)
        return visit.redirect(to: "runs/\(request.run.percentEncoded)")
    }

    func retryPage(_ visit: Visit) async throws -> HTTPAnswer {
        let choice = visit[query: "from"]
        let run = try await self.control.run(visit[path: "run"], from: nil, as: visit.principal)
        // The page of an unfinished or a retried run has the controls and the link that apply.
        guard run.summary.outcome != nil, run.retriedBy == nil else {
            return visit.redirect(to: "runs/\(run.summary.run.percentEncoded)")
        }
        let preview = try await self.control.previewRetry(
            of: visit[path: "run"],
            Self.options { visit[query: $0] },
            as: visit.principal
        )
        let titles = preview.steps.map { preview.stepTitles?[$0] ?? $0 }
        let places = zip(preview.steps, titles).map { step, title -> (String, String) in
            let isShared = titles.count { $0 == title } > 1
            return (step, isShared ? "At: \(title) (\(step))" : "At: \(title)")
        }
        let choices = places + [(Self.startOver, "Start over, and skip nothing")]
        let fields: Fields = [
            "id": preview.run, "runbook": preview.runbook, "ending": preview.ending, "from": choice,
            "edit": preview.editDigest, "agree": visit[query: "agree"], "skip": visit[query: "skip"],
            "question": preview.question.map { question -> Fields in
                ["key": question.id, "text": question.text, "offersSkip": question.offersSkip]
            },
            "runTitle": run.summary.title, "preview": preview.preview.map { Fields($0) },
            "irreversible": preview.irreversible ?? [],
            "laterChanges": preview.laterChanges, "difference": preview.difference.joined(separator: "\n"),
            "choices": choices.map { item -> Fields in
                ["value": item.0, "label": item.1, "isSelected": item.0 == choice]
            },
            "mustChoose": !preview.laterChanges.isEmpty && choice == nil,
            "start": Fields(control: .start, on: preview.runbook, inEach: run.summary.clusters, for: visit.principal),
        ]
        return visit.page("retry", title: "Retry \(preview.run)", fields)
    }

    func retry(_ visit: Visit) async throws -> HTTPAnswer {
        var options = Self.options { visit.form[$0] }
        options.acceptEdit = visit.form["edit"]
        do throws(ControlFailure) {
            let run = try await self.control.retry(visit[path: "run"], options, as: visit.principal)
            return visit.redirect(to: "runs/\(run.run.percentEncoded)")
        } catch {
            // A second tap, or the slower of two operators, is led to the retry.
            guard error.kind == .conflict,
                let later = try await self.control.run(visit[path: "run"], from: nil, as: visit.principal).retriedBy
            else {
                throw error
            }
            return visit.redirect(to: "runs/\(later.percentEncoded)?done=retried_before")
        }
    }

    /// The choice that skips nothing, which no step can have as its id.
    private static let startOver = "-"

    private static func options(_ field: (String) -> String?) -> RetryOptions {
        let choice = field("from")
        var options = choice == self.startOver ? RetryOptions(startOver: true) : RetryOptions(from: choice)
        options.agree = field("agree")?.split(separator: ",").map(String.init)
        options.skip = field("skip")?.split(separator: ",").map(String.init)
        return options
    }
}
