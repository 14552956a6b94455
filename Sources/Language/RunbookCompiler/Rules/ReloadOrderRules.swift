// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Warns about a service that is reloaded before its configuration is tested or written.
enum ReloadOrderRules {
    /// The programs that reload one service.
    private static let controllers = [
        "nginx": "nginx", "rndc": "named", "caddy": "caddy", "postfix": "postfix", "unbound-control": "unbound",
        "nsd-control": "nsd", "apachectl": "apache", "apache2ctl": "apache",
    ]
    private static let suffixes = [".conf", ".cfg", ".cnf", ".ini", ".yml", ".yaml", ".toml"]
    /// The usual names of the files and directories that a service watches, such as Prometheus's lists of targets.
    private static let watched = ["targets", "file_sd", "dynamic"]

    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        regions.compactMap { region in
            let reloads = region.acts.compactMap { act in self.service(reloadedBy: act).map { (act: act, service: $0) }
            }
            // Only the last reload of a list has no later one that could make up for it.
            guard let (reload, service) = reloads.last, !region.isInHandler else {
                return nil
            }
            return self.lateTest(after: reload, of: service, in: region, regions)
                ?? self.lateFile(after: reload, of: service, in: region, regions)
        }
    }

    private static func service(reloadedBy act: RuleRegion.Action) -> String? {
        if case .service(let name, let verb)? = act.syntax.command {
            return verb.value == "reload" || verb.value == "restart" ? name.value : nil
        }
        guard act.commands.count == 1, let program = act.commands[0].program,
            act.commands[0].bare.contains(where: { ["reload", "restart", "reconfig", "graceful"].contains($0.text) })
        else {
            return nil
        }
        let words = act.commands[0].bare.map(\.text)
        return program == "systemctl"
            ? words.last : program == "service" ? words.dropFirst().first : self.controllers[program]
    }

    private static func tests(_ act: RuleRegion.Action, _ service: String) -> Bool {
        act.commands.contains { command in
            Validators.service(testedBy: command.bare).map { tested in
                service.hasPrefix(tested) || tested == "named" && service.hasPrefix("bind")
            } ?? false
        }
    }

    private static func lateTest(
        after reload: RuleRegion.Action,
        of service: String,
        in region: RuleRegion,
        _ regions: [RuleRegion]
    ) -> Diagnostic? {
        let acts = regions.flatMap(\.acts)
        let checks = acts.filter { self.tests($0, service) || $0.syntax.file?.validation != nil }
        guard checks.count == 1, let test = region.acts.first(where: { $0 === checks[0] }), test.syntax.file == nil,
            test.index > reload.index, test.nodes?.text == reload.nodes?.text,
            region.successPath(from: reload.index).contains(test.index)
        else {
            return nil
        }
        return self.advice("'\(test.step.name.value)' tests the configuration", at: test, after: reload, service)
    }

    private static func lateFile(
        after reload: RuleRegion.Action,
        of service: String,
        in region: RuleRegion,
        _ regions: [RuleRegion]
    ) -> Diagnostic? {
        func configures(_ act: RuleRegion.Action) -> Bool {
            act.syntax.file?.path.map { path in
                self.suffixes.contains(where: path.text.hasSuffix)
                    && path.text.split(separator: "/").dropLast().contains { $0 == service }
                    && !path.text.split(separator: "/").contains { part in self.watched.contains { part.hasPrefix($0) }
                    }
            } ?? false
        }
        // A file that is also written before the reload is a temporary setting, and any later change may be a reload.
        let acts = regions.flatMap(\.acts)
        guard acts.count(where: configures) == 1, let write = region.acts.first(where: configures),
            write.index > reload.index, write.nodes?.text == reload.nodes?.text,
            region.successPath(from: reload.index).contains(write.index),
            !region.calls.contains(where: { $0.index > write.index }),
            !acts.contains(where: {
                $0.effect.isMutating && $0.syntax.traffic == nil
                    && $0.step.span.start.offset > write.step.span.start.offset
            })
        else {
            return nil
        }
        return self.advice("'\(write.step.name.value)' writes the configuration", at: write, after: reload, service)
    }

    private static func advice(
        _ text: String,
        at act: RuleRegion.Action,
        after reload: RuleRegion.Action,
        _ service: String
    ) -> Diagnostic {
        .advice(
            Diagnostic.Code(494),
            "\(text) only after '\(reload.step.name.value)' has made \(service) read it",
            at: act.step.name.span,
            notes: [Diagnostic.Note(message: "the service reads it here", span: reload.step.name.span)],
            help: "move this step above that one"
        )
    }
}
