// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Tries services and users.
extension NodeTrial {
    var login: String { self.node.ssh?.user ?? "" }

    func service(_ name: String, _ access: Need.Access) async -> Verdict {
        let facts = await self.ask(.generic(ProbeCall(.service, ["name": name, "rights": "\(access == .change)"])))
        let problem = Finding(name, .wrong, message: Reply(facts: facts).problem)
        var flaw = Verdict.Flaw(summary: "", cause: problem.detail, remedy: problem.remedy)
        if facts["state"] == .string(ServiceState.missing.rawValue) {
            flaw.summary = "the service '\(name)' was not found"
            flaw.cause = facts["cause"]?.text.split(separator: ": ", maxSplits: 1).last?.printable ?? ""
            flaw.remedy = "correct 'services.\(name)'"
            if let service = self.inventory.service(name, on: self.node), service.driver?.unit == nil,
                service.usesSudo != true
            {
                flaw.remedy?.append("; a container of root needs 'sudo: true'")
            }
            return .flawed(flaw)
        }
        guard access == .change else {
            (flaw.grade, flaw.summary) = (.unknown, "the state of the service '\(name)' cannot be read")
            return facts["running"] == nil && facts["state"] == nil ? .flawed(flaw) : .passed
        }
        guard let sudoers = facts["sudoers"]?.text.printable else {
            return .untried(problem.detail)
        }
        flaw.sudoers = sudoers.isEmpty ? nil : sudoers
        switch facts["controllable"] {
        case .bool(true)? where sudoers.isEmpty: return .passed
        case .bool(true)?:
            let summary = "sudo allows starting and stopping the service '\(name)', but not all of its other commands"
            flaw = Verdict.Flaw(grade: .note, summary: summary, sudoers: sudoers)
        case .bool(false)?: flaw.summary = "the service '\(name)' cannot be controlled"
        default: (flaw.grade, flaw.summary) = (.unknown, "the service '\(name)' may not be controllable")
        }
        return .flawed(flaw)
    }

    func dependents(of name: String) async -> Verdict {
        guard let unit = self.inventory.service(name, on: self.node)?.unit,
            let query = UnitDependents(of: [unit], on: self.node.name, in: self.inventory)
        else {
            return .passed
        }
        let reply = await self.shell(UnitDependents.script, unit)
        guard reply.status == 0 else {
            return .untried(reply.status == nil ? reply.problem : "too many units depend on it")
        }
        let found = query.found(in: reply.facts["stdout"]?.text ?? "")
        let units = Set(found.map { "'\($0.unit)'" }).sorted()
        let flaw = Verdict.Flaw(
            grade: .note,
            summary: "a stop or restart of the service '\(name)' also takes down \(units.joined(separator: ", "))",
            cause: found.filter { $0.node != self.node.name }.map { "\($0.node) depends on \(self.node.name)" }
                .joined(separator: ", "),
            remedy: "if that is not intended, use Wants= instead of Requires=, BindsTo= or PartOf= in those units"
        )
        return found.isEmpty ? .passed : .flawed(flaw)
    }

    func user(of need: Need) async -> Verdict {
        let reply = await self.shell("true", for: need)
        guard reply.status != 0, let user = need.user else {
            return .passed
        }
        var flaw = Verdict.Flaw(summary: "'\(self.login)' cannot become '\(user)'")
        // This second answer also shows that the first failure was not a lost connection.
        let account = await self.shell(#"id -u -- "$1" >/dev/null && command -v sh"#, user)
        guard account.status == 0 else {
            (flaw.cause, flaw.remedy) = ("the host has no such user", "correct 'become', or create the user")
            return account.verdict(flaw)
        }
        let refusal = Finding(user, .wrong, message: reply.problem)
        (flaw.cause, flaw.remedy) = (refusal.detail, refusal.remedy)
        let shell = account.line == "/usr/bin/sh" ? account.line : "/bin/sh"
        let tag = self.node.ssh?.sudoPassword == nil ? "NOPASSWD: " : ""
        // The backslash of DOMAIN\user is the only special character that a configured name can have.
        flaw.sudoers = "\(self.login) ALL=(\(user)) \(tag)\(shell)".replacing("\\", with: "\\\\")
        return .flawed(flaw)
    }
}
