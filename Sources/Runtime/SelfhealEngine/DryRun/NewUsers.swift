// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The users as which a dry run cannot log in yet, and what the earlier commands say about their home directories.
struct NewUsers {
    private struct Login: Hashable {
        let host: NodeName?
        let become: Become
    }

    /// The programs that usually accompany `useradd`, and that make no directory.
    private static let harmless: Set<String?> = ["id", "getent", "groupadd", "true"]

    /// Whether a user gets a home directory, by host; a user has no entry if that is unknown.
    private var hasHome: [NodeName?: [String: Bool]] = [:]
    private var unchecked: Set<Login> = []

    /// Records a change that was not made.
    mutating func assume(_ act: Action) {
        guard act.setting.file == nil else {
            return
        }
        let outline = ScriptOutline(act.command, act.setting)
        for use in outline.uses where !Self.harmless.contains(use.program?.name) {
            if use.program?.name == "useradd", let name = use.arguments.last ?? nil {
                self.hasHome[act.target, default: [:]][name] = Self.makesHome(use.arguments)
            } else if use.use.made?.contains(where: { $0.hasPrefix("/home") }) != false {
                self.assumeUnknownChange(on: act.target)
            }
        }
        if !outline.isComplete {
            self.assumeUnknownChange(on: act.target)
        }
    }

    /// Records a step during which a home directory may appear on any host.
    mutating func assumeUnknownChange() {
        self.hasHome = self.hasHome.mapValues { $0.filter(\.value) }
    }

    private mutating func assumeUnknownChange(on host: NodeName?) {
        self.hasHome[host] = self.hasHome[host]?.filter(\.value)
    }

    /// Returns `nil` if the host's defaults decide, or if the directory is a chosen one, which may exist.
    private static func makesHome(_ arguments: [String?]) -> Bool? {
        let options = arguments.compactMap { $0 }.filter { $0.hasPrefix("-") }
        func has(_ letter: Character, _ long: String) -> Bool {
            options.contains { $0.hasPrefix("--") ? $0.hasPrefix(long) : $0.dropFirst().first == letter }
        }
        guard !has("m", "--create-home") else {
            return true
        }
        let isPlain = !arguments.contains(nil) && options.allSatisfy { $0.hasPrefix("--") || $0.count == 2 }
        let isChosen = has("d", "--home") || has("b", "--base-dir")
        return isPlain && !isChosen && (has("r", "--system") || has("M", "--no-create-home")) ? false : nil
    }

    /// Records that the login of a command has failed, but may work after the earlier changes.
    mutating func add(userOf act: Action) {
        if let become = act.setting.become {
            self.unchecked.insert(Login(host: act.target, become: become))
        }
    }

    /// Says once for each user and host that its receipts were not checked, or that they will have no directory.
    mutating func obstacle(toReceiptsOf act: Action) -> StartConditions.Finding? {
        guard let become = act.setting.become, act.needsReceipt || act.setting.file != nil,
            self.unchecked.remove(Login(host: act.target, become: become)) != nil
        else {
            return nil
        }
        let user = become.user
        if let directory = become.receipts {
            return .init(text: "the receipts of \(user) were not checked", doubt: "so let it write in '\(directory)'")
        }
        let remedy = "create it with 'useradd --create-home', or set 'become.receipts' to a directory that it owns"
        return switch self.hasHome[act.target]?[user] {
        case true?: nil
        case false?: .init(text: "\(user) will have no home directory for its receipts; \(remedy)")
        case nil: .init(text: "the receipts of \(user) were not checked", doubt: "and they need a home; \(remedy)")
        }
    }
}

extension Action {
    /// Whether it is not sent unless its receipt can be written.
    var needsReceipt: Bool {
        self.effectClass.isMutating && self.repeating != .never && self.repeating != .safe
    }
}
