// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let prometheus = ProbeDescriptor(
        name: "prometheus",
        summary: "Sends an instant query to Prometheus.",
        arguments: [
            ProbeArgument("url", .url, "the server's address, such as http://prometheus:9090", isRequired: true),
            ProbeArgument("query", .text, "a PromQL expression", isRequired: true),
        ],
        fields: [
            .answered,
            ProbeField("value", .double, "The value of the query's only series."),
            ProbeField("values", .list(.record(ResultTypes.sample)), "The labels and the value of each series."),
            .latency, .problem,
        ],
        health: nil,
        samples: ProbeSamples(
            subject: .argument("query"),
            derive: { facts in
                var series: [Fact.Sample] = if case .samples(let series) = facts["values"] { series } else { [] }
                if case .double(let value) = facts["value"] {
                    series.append(Fact.Sample(labels: [:], value: value))
                }
                facts["values"] = .samples(series)
                facts["value"] = series.count == 1 ? .double(series[0].value) : nil
            }
        )
    )
}
