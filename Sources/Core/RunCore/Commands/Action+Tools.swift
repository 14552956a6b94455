// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

extension RunContext {
    /// Returns a step's `uses` with the settings of its runbook, or `nil` if it has none.
    func tools(of state: PlanState) -> KafkaTools? {
        state.uses.map { KafkaTools(uses: $0, settings: self.settings) }
    }

    func toolSite(of state: PlanState, on target: NodeName?) -> ToolSite? {
        guard let tools = self.tools(of: state), let node = target.flatMap({ self.inventory[$0] }) else {
            return nil
        }
        return tools.site(on: node, in: self.inventory)
    }
}

extension Action.Setting {
    /// Adds the place of the step's tools, and the user that it needs unless the step names one.
    func withTools(of state: PlanState, on target: NodeName?, _ context: RunContext) -> Self {
        guard let site = context.toolSite(of: state, on: target), case .run(let action) = state.action else {
            return self
        }
        var setting = self
        setting.toolSite = site
        if site.isLocal || action.become == nil && site.become != nil {
            setting.become = site.become
        }
        return setting
    }
}
