// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The starter runbooks' tests, which leave out every key that can be derived.
extension Skeleton {
    static func test(_ name: String, _ kind: Kind) -> String {
        let cases =
            switch kind {
            case .service: self.serviceCases
            case .repair: self.repairCases
            case .rolling: self.rollingCases
            case .report: self.reportCases
            }
        return """
            # Nodes and approvers are derived from the runbook. 'selfheal simulate \(name).yaml --print-scenario' shows them.
            tests: \(name).yaml
            cases:
            \(cases)

            """
    }

    private static let serviceCases = """
          - case: nothing is done while every server is healthy
            answers: [{ http: /, status: 200 }]
            expect: { outcome: not_needed, commands: [] }

          - case: only the server that is down is restarted
            timeline: [{ at: 0s, kill: web2 }]
            answers: [{ http: /, status: 200 }]
            expect: { outcome: succeeded, commands: [{ web2: restart web }] }

          - case: a failed restart escalates
            timeline: [{ at: 0s, kill: web2 }]
            answers: [{ http: /, status: 200 }]
            commands: [{ step: restart, fails: always }]
            expect: { outcome: escalated }
        """

    private static let repairCases = """
          - case: nothing is done while every member is serving
            expect: { outcome: not_needed, commands: [] }

          - case: a member that is down is started
            timeline: [{ at: 0s, kill: zk2 }]
            expect: { outcome: succeeded, commands: [{ zk2: start zookeeper }] }

          - case: nothing is done without an approval
            timeline: [{ at: 0s, kill: zk2 }]
            people: { ada: { roles: sre, answer: deny } }
            expect: { outcome: escalated, commands: [] }
        """

    private static let rollingCases = """
          - case: every member is restarted
            expect: { outcome: succeeded }

          - case: a failed restart stops the roll
            commands: [{ step: restart, fails: always }]
            expect: { outcome: escalated }
        """

    private static let reportCases = """
          - case: the report counts the members that are serving
            timeline: [{ at: 0s, kill: zk2 }]
            start: { at: 1m }
            expect: { outcome: succeeded, notices: [2 of 3 members are serving] }
        """
}
