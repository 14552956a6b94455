// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import ProjectFiles
import RunbookSource
import SelfhealConfiguration

/// A configuration in which the listener, the backups' destination, a login or a directory of runbooks may be refused.
///
/// A starting daemon turns such a part off. A running one refuses the whole change instead, and so keeps what works,
/// unless that part is off already.
struct UsableConfiguration {
    private(set) var configuration: SelfhealConfiguration
    /// The errors of the directories under `watch` that are left out.
    private(set) var rejections: [String] = []

    /// `previous` is `nil` at a start.
    init(
        _ loaded: LoadedConfiguration,
        after previous: LoadedFiles?,
        from loader: ConfigurationLoader
    ) throws(LoadFailure) {
        let errors = loaded.diagnostics.filter { $0.severity == .error }
        guard let configuration = loaded.configuration ?? loaded.partial else {
            throw LoadFailure(.invalid, errors.first?.locatedText ?? "\(loader.path) has errors")
        }
        self.configuration = configuration
        var backupError: String?
        for error in errors {
            let (text, old) = (error.locatedTextWithHelp, previous?.configuration)
            switch loaded.part(refusedBy: error) {
            case .listener where old == nil || old?.listenerRefusal != nil:
                self.configuration.listenerRefusal = self.configuration.listenerRefusal ?? text
            case .backup where old == nil || old?.backup.refusal != nil: backupError = backupError ?? text
            case .unprotected(let consequence) where old == nil || old?.network.refusals[consequence] != nil:
                self.configuration.network.refusals[consequence, default: []].append(text)
            case .runbooks where previous?.snapshot.rejections.contains(text) ?? true: self.rejections.append(text)
            default: throw LoadFailure(.invalid, error.locatedText)
            }
        }
        if backupError == nil, let problem = Self.backupProblem(in: configuration, loader) {
            loader.report(problem)
            guard previous == nil || previous?.configuration.backup.refusal != nil else {
                throw LoadFailure(.unusable, problem)
            }
            backupError = problem
        }
        if let backupError {
            self.configuration.backup = configuration.backup.keptLocally(in: configuration.storeDirectory)
            self.configuration.backup.refusal = backupError
        }
    }

    /// Finds a missing key or missing credentials, which would otherwise show only when a backup is due.
    private static func backupProblem(in configuration: SelfhealConfiguration, _ loader: ConfigurationLoader) -> String?
    {
        guard configuration.backup.schedule != nil else {
            return nil
        }
        do throws(BackupError) {
            _ = try configuration.backup.keys()
            _ = try BackupLocation(nil, settings: configuration.backup, environment: loader.sources.environment)
            return nil
        } catch {
            let place = configuration.places.backupStorage?.fileAndLine ?? loader.path
            return "\(place): 'disaster_recovery.backup' cannot be used: \(error)"
        }
    }
}
