// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The stored form of effects.
extension RunEffect {
    var stored: JSON {
        switch self {
        case .observe(let request, let nodes): JSON(fields: ["do": "observe", "request": request, "nodes": nodes])
        case .probe(let request, let probe): probe.stored(as: request)
        case .act(let action): action.stored(as: "send")
        case .inquire(let action): action.stored(as: "inquire")
        case .stop(let effect): JSON(fields: ["do": "stop", "effect": effect])
        case .openGate(let gate): gate.stored
        case .closeGate(let step): JSON(fields: ["do": "close", "step": step])
        case .notify(let notice):
            JSON(fields: [
                "do": "notify", "id": notice.id, "step": notice.step, "channels": notice.channels,
                "severity": notice.severity, "message": notice.message, "fully_undone": notice.isFullyUndone,
            ])
        case .note(let note): note.stored
        case .finish(let outcome, let reason): JSON(fields: ["do": "finish", "outcome": outcome, "reason": reason])
        }
    }

    init(stored reader: RecordReader, in pinned: SharedBinding) throws(ReplayError) {
        switch try reader.text("do") {
        case "observe": self = .observe(try reader.request(), nodes: try reader.values("nodes"))
        case "probe": self = .probe(try reader.request(), try ProbeRequest(stored: reader))
        case "send": self = .act(try Action(stored: reader))
        case "inquire": self = .inquire(try Action(stored: reader))
        case "stop": self = .stop(try reader.value("effect"))
        case "ask": self = .openGate(try Gate(stored: reader))
        case "close": self = .closeGate(try reader.value("step"))
        case "notify":
            var notice = Notice(
                id: try reader.value("id"),
                step: try reader.optional("step"),
                channels: try reader.values("channels"),
                severity: try reader.value("severity"),
                message: try reader.text("message")
            )
            notice.isFullyUndone = reader.flag("fully_undone")
            self = .notify(notice)
        case "finish": self = .finish(try reader.value("outcome"), reason: try reader.text("reason"))
        case let kind: self = .note(try RunNote(kind, stored: reader, in: pinned))
        }
    }
}

extension Gate {
    /// The message lists the scope, and the digest covers it.
    fileprivate var stored: JSON {
        JSON(fields: [
            "do": "ask", "kind": self.kind.rawValue, "answers": self.answers.map(\.rawValue), "step": self.step,
            "title": self.title, "message": self.message, "from": self.from, "needed": self.needed,
            "deadline": self.deadline, "channels": self.channels, "digest": self.digest, "inputs": self.inputs,
        ])
    }

    fileprivate init(stored reader: RecordReader) throws(ReplayError) {
        let answers: [String] = try reader.values("answers")
        self.init(
            kind: try reader.word("kind"),
            answers: answers.compactMap(Vote.Decision.init),
            step: try reader.value("step"),
            title: try reader.text("title"),
            message: try reader.text("message"),
            from: try reader.values("from"),
            needed: try reader.number("needed"),
            deadline: try reader.value("deadline"),
            channels: try reader.values("channels"),
            digest: try reader.text("digest"),
            inputs: try reader.values("inputs"),
            touches: []
        )
    }
}

extension ProbeRequest {
    fileprivate func stored(as request: RequestID) -> JSON {
        let own = self.questionsByTarget.sorted { $0.key < $1.key }
        return JSON(fields: [
            "do": "probe", "request": request, "question": self.question.stored(for: nil), "targets": self.targets,
            "by_target": own.map { $1.stored(for: $0) }, "timeout": self.timeout,
        ])
    }

    fileprivate init(stored reader: RecordReader) throws(ReplayError) {
        guard let question = try reader.object("question", Question.init(stored:)) else {
            throw ReplayError("a probe has no 'question'")
        }
        self.init(question: question, targets: try reader.values("targets"), timeout: try reader.value("timeout"))
        let own = try reader.objects("by_target") { own throws(ReplayError) -> (NodeName, Question) in
            (try own.value("target"), try Question(stored: own))
        }
        self.questionsByTarget = Dictionary(own) { $1 }
    }
}

extension ProbeRequest.Question {
    fileprivate func stored(for target: NodeName?) -> JSON {
        switch self {
        case .tcp(let port): JSON(fields: ["target": target, "kind": "tcp", "port": port])
        case .http(let url, let port, let path):
            JSON(fields: ["target": target, "kind": "http", "url": url, "port": port, "path": path])
        case .zookeeper(let questions): JSON(fields: ["target": target, "kind": "zookeeper", "ask": questions])
        case .kafka(let questions): JSON(fields: ["target": target, "kind": "kafka", "ask": questions])
        case .ssh(let words): JSON(fields: ["target": target, "kind": "ssh", "command": words])
        case .generic(let call):
            JSON(fields: [
                "target": target, "kind": call.descriptor.name, "texts": call.texts, "literals": call.literals,
            ])
        }
    }

    fileprivate init(stored reader: RecordReader) throws(ReplayError) {
        switch try reader.text("kind") {
        case let kind where reader.body["texts"] != nil:
            guard let descriptor = ProbeDescriptor.all.first(where: { $0.name == kind }) else {
                throw ReplayError("unknown probe '\(kind)'")
            }
            self = .generic(
                ProbeCall(descriptor, texts: try reader.value("texts"), literals: try reader.value("literals"))
            )
        case "tcp": self = .tcp(port: try reader.text("port"))
        case "http":
            self = .http(
                url: reader.optionalText("url"),
                port: reader.optionalText("port"),
                path: try reader.text("path")
            )
        case "zookeeper": self = .zookeeper(try reader.values("ask"))
        case "kafka": self = .kafka(try reader.values("ask"))
        case "ssh": self = .ssh(try reader.values("command"))
        case let kind: throw ReplayError("unknown probe '\(kind)'")
        }
    }
}
