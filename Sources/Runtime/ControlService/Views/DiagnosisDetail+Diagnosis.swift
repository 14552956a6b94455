// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RootCauses
import RunVocabulary

extension DiagnosisDetail {
    init(_ diagnosis: Diagnosis) {
        let nodes = diagnosis.nodes.map { findings in
            DiagnosedNode(
                node: findings.node,
                status: findings.status,
                causes: findings.causes.map {
                    CauseDetail(
                        rule: $0.rule,
                        title: $0.title,
                        score: $0.score,
                        evidence: $0.evidence,
                        recommendation: $0.recommendation
                    )
                },
                unchecked: findings.unchecked.map(\.text)
            )
        }
        self.init(at: diagnosis.at.milliseconds, nodes: nodes, notes: diagnosis.notes)
    }
}
