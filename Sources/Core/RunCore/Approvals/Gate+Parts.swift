// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

extension Gate {
    /// The message without the list of all that the approval covers.
    package var question: String {
        String(decoding: self.message.utf8.dropLast(self.scopeText.utf8.count), as: UTF8.self)
    }

    /// Returns the nodes that a covered step would affect, or `nil` if they are determined later or it has none.
    package func nodes(affectedBy state: StateID) -> [NodeName]? {
        let lists = self.touches.filter { $0.state == state }.map(\.nodes)
        return lists.count == 1 ? lists[0] : nil
    }
}

extension RunMachine {
    /// Returns the step of an open gate, and its message without the generated lists of inputs and affected hosts.
    package func question(of gate: Gate) -> (state: StateID, text: String)? {
        var found: (state: StateID, text: String)?
        self.eachStep { step in
            guard case .asking = step.phase, step.key == gate.step else {
                return
            }
            let lists = gate.inputs.paragraph + gate.scopeText
            let bytes = gate.message.utf8.dropLast(gate.message.hasSuffix(lists) ? lists.utf8.count : 0)
            found = (step.state, String(decoding: bytes, as: UTF8.self))
        }
        return found
    }
}
