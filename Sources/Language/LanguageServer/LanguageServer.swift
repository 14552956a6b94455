// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary
package import RunbookEditor
import RunbookLanguage
package import RunbookSource

/// A Language Server Protocol 3.17 server.
///
/// It is a value type without I/O: it takes messages and returns messages. Called runbooks are read through an injected
/// function. Every client message is answered or ignored, and only `exit` ends the server.
package struct LanguageServer {
    package struct Configuration: Sendable {
        package let version: String
        package let languages: EditorLanguages
        /// Returns the Markdown documentation of a verb.
        package let page: @Sendable (String) -> String?
        /// Reads a called runbook that is not open in the editor.
        package let read: @Sendable (String) -> SourceFile?
        /// Whether the system has a time zone of this name.
        package let knowsZone: @Sendable (String) -> Bool

        package init(
            version: String,
            languages: EditorLanguages,
            page: @escaping @Sendable (String) -> String?,
            knowsZone: @escaping @Sendable (String) -> Bool = { _ in true },
            read: @escaping @Sendable (String) -> SourceFile?
        ) {
            self.version = version
            self.languages = languages
            self.page = page
            self.read = read
            self.knowsZone = knowsZone
        }
    }

    enum State {
        case fresh
        case ready
        case shutDown
    }

    struct Open {
        var document: RunbookDocument
        var version: Int64?
        /// Whether the document has changed since its diagnostics were published.
        var needsPublishing = true
    }

    /// An error response, with a protocol error code.
    struct Failure: Error {
        let code: Int64
        let message: String

        static func invalid(_ message: String) -> Self { Self(code: -32_602, message: message) }
    }

    let configuration: Configuration
    var state = State.fresh
    var encoding = TextPositions.Encoding.utf16
    var offersSnippets = false
    var documents: [String: Open] = [:]
    /// The exit status, once the client has sent `exit`.
    package private(set) var exitStatus: Int32?

    /// The maximum number of open documents.
    private static let documentLimit = 256

    package init(_ configuration: Configuration) {
        self.configuration = configuration
    }

    // MARK: Messages

    /// Handles one message.
    ///
    /// Call ``publishDiagnostics()`` after handling all pending messages.
    package mutating func handle(_ frame: MessageFraming.Frame) -> [JSON] {
        switch frame {
        case .unreadable(let problem):
            return [Self.response(.null, failure: Failure(code: -32_700, message: problem))]
        case .message(let bytes):
            do throws(JSONError) {
                return self.handle(try JSON(parsing: bytes, limits: JSONLimits(bytes: MessageFraming.messageLimit)))
            } catch {
                return [Self.response(.null, failure: Failure(code: -32_700, message: "\(error)"))]
            }
        }
    }

    private mutating func handle(_ message: JSON) -> [JSON] {
        let id = message["id"]
        guard let method = message["method"]?.stringValue else {
            // Ignore responses, because this server sends no requests.
            if message["result"] != nil || message["error"] != nil {
                return []
            }
            return [Self.response(id ?? .null, failure: Failure(code: -32_600, message: "a message has no method"))]
        }
        let parameters = message["params"] ?? .null
        guard let id else {
            self.notify(method, parameters)
            return []
        }
        do throws(Failure) {
            return [["jsonrpc": "2.0", "id": id, "result": try self.answer(method, parameters)]]
        } catch {
            return [Self.response(id, failure: error)]
        }
    }

    private static func response(_ id: JSON, failure: Failure) -> JSON {
        ["jsonrpc": "2.0", "id": id, "error": ["code": .int(failure.code), "message": .string(failure.message)]]
    }

    // MARK: Notifications

    private mutating func notify(_ method: String, _ parameters: JSON) {
        switch method {
        case "exit": self.exitStatus = self.state.isShutDown ? 0 : 1
        case "textDocument/didOpen": self.open(parameters["textDocument"] ?? .null)
        case "textDocument/didChange": self.change(parameters)
        case "textDocument/didClose":
            if let uri = parameters["textDocument"]?["uri"]?.stringValue {
                self.documents[uri] = nil
                self.invalidateCallers(besides: uri)
            }
        case "workspace/didChangeWatchedFiles": self.invalidateCallers(besides: nil)
        default: break
        }
    }

    private mutating func open(_ item: JSON) {
        guard let uri = item["uri"]?.stringValue, let text = item["text"]?.stringValue,
            self.documents.count < Self.documentLimit
        else {
            return
        }
        let document = RunbookDocument(
            SourceFile(path: FileURI.path(of: uri), text: text),
            languages: self.configuration.languages
        )
        self.documents[uri] = Open(document: document, version: item["version"]?.intValue)
        self.invalidateCallers(besides: uri)
    }

    private mutating func change(_ parameters: JSON) {
        guard let uri = parameters["textDocument"]?["uri"]?.stringValue, var open = self.documents[uri] else {
            return
        }
        var file = open.document.file
        for change in parameters["contentChanges"]?.arrayValue ?? [] {
            guard let text = change["text"]?.stringValue else {
                continue
            }
            if let range = TextPositions(file: file, encoding: self.encoding).range(of: change["range"]) {
                let bytes = file.utf8[..<range.lowerBound] + Array(text.utf8) + file.utf8[range.upperBound...]
                file = SourceFile(path: file.path, text: String(decoding: bytes, as: UTF8.self))
            } else if change["range"] == nil {
                file = SourceFile(path: file.path, text: text)
            }
        }
        open.document.edit(file)
        open.version = parameters["textDocument"]?["version"]?.intValue
        open.needsPublishing = true
        self.documents[uri] = open
        self.invalidateCallers(besides: uri)
    }

    /// Marks the documents that call other runbooks as stale, because a callee may have changed.
    private mutating func invalidateCallers(besides uri: String?) {
        for (other, open) in self.documents where other != uri && !open.document.calls.isEmpty {
            self.documents[other]?.document.edit(open.document.file)
            self.documents[other]?.needsPublishing = true
        }
    }

    /// Analyzes a document if it has changed.
    mutating func settle(_ uri: String) {
        guard self.documents[uri]?.document.isStale == true else {
            return
        }
        let open = self.documents.values.map { ($0.document.file.path, $0.document.file) }
        let files = Dictionary(open) { first, _ in first }
        let read = self.configuration.read
        // Prefer the editor's text to the saved file.
        self.documents[uri]?.document.analyze(
            loader: RunbookLoader(knowsZone: self.configuration.knowsZone) { files[$0] ?? read($0) }
        )
    }

    /// Returns the editor's URI for a path.
    func uri(ofPath path: String) -> String {
        self.documents.first { $0.value.document.file.path == path }?.key ?? FileURI.uri(of: path)
    }

    // MARK: Diagnostics

    /// Returns the diagnostics notifications for all documents that changed since the last call.
    package mutating func publishDiagnostics() -> [JSON] {
        var messages: [JSON] = []
        for uri in self.documents.keys.sorted() {
            self.settle(uri)
            guard let open = self.documents[uri], open.needsPublishing else {
                continue
            }
            self.documents[uri]?.needsPublishing = false
            let positions = TextPositions(file: open.document.file, encoding: self.encoding)
            var parameters = [
                JSONMember("uri", .string(uri)),
                JSONMember(
                    "diagnostics",
                    .array(open.document.diagnostics.map { self.json($0, positions) })
                ),
            ]
            if let version = open.version {
                parameters.append(JSONMember("version", .int(version)))
            }
            messages.append([
                "jsonrpc": "2.0", "method": "textDocument/publishDiagnostics", "params": .object(parameters),
            ])
        }
        return messages
    }
}

extension LanguageServer.State {
    var isShutDown: Bool {
        if case .shutDown = self { true } else { false }
    }
}

extension LanguageServer {
    /// Encodes a diagnostic for the protocol.
    func json(_ diagnostic: Diagnostic, _ positions: TextPositions) -> JSON {
        let notes = diagnostic.notes.compactMap { note -> JSON? in
            guard let span = note.span, !span.isWholeFile else {
                return nil
            }
            let isHere = span.path == positions.file.path
            return [
                "location": [
                    "uri": .string(self.uri(ofPath: span.path)),
                    "range": isHere ? positions.json(span) : TextPositions.elsewhere(span),
                ],
                "message": .string(note.message),
            ]
        }
        let unplaced = diagnostic.notes.filter { $0.span == nil }.map { "\n\($0.message)" }.joined()
        let help = diagnostic.help.map { "\n\($0)" } ?? ""
        return [
            "range": positions.json(diagnostic.span), "severity": diagnostic.severity == .error ? 1 : 2,
            "code": .string("\(diagnostic.code)"), "source": "selfheal",
            "message": .string(diagnostic.message + unplaced + help), "relatedInformation": .array(notes),
        ]
    }
}
