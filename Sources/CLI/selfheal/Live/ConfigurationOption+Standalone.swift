// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProjectFiles
import RunPlan
import RunbookSource
import RunbookYAML
import SelfhealConfiguration

/// The configuration for a directory without `selfheal.yaml`: no nodes, and the store in its default place.
///
/// The daemon and `freeze` never use it, because in the wrong directory they would seem to work and protect nothing.
extension ConfigurationOption {
    /// Returns the standalone configuration if there is no file and the runbook selects no nodes.
    func standalone(toRun runbook: String) throws -> SelfhealConfiguration? {
        guard self.isAbsent, RunbookFile.load(runbook).plan?.selections.isEmpty ?? true else {
            return nil
        }
        let configuration = try self.loadStandalone()
        Terminal.printMessage(
            "note: there is no \(Self.defaultPath), so no nodes or channels; the store is \(configuration.storeDirectory)"
        )
        return configuration
    }

    /// Returns the standalone configuration if there is no file and an earlier run left a store.
    func standaloneWithStore() throws -> SelfhealConfiguration? {
        self.isAbsent && NewFile.exists(SelfhealConfiguration().storeDirectory) ? try self.loadStandalone() : nil
    }

    private var isAbsent: Bool {
        !self.isNamed && !NewFile.exists(Self.defaultPath)
    }

    private func loadStandalone() throws -> SelfhealConfiguration {
        let file = SourceFile(path: Self.defaultPath, text: "cluster: { name: main }")
        let document = YAMLDocument.parse(file, features: .configuration)
        return try self.report(SelfhealConfiguration.load(document, from: self.layers.sources, baseDirectory: "."))
            .configuration
    }
}
