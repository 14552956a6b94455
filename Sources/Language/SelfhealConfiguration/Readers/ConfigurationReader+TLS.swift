// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

extension KeyTable {
    /// The TLS keys of every section that names a server.
    static let clientTLS = KeyTable(
        "client_tls",
        [
            .caFile,
            Key("certificate", .path, "A PEM file with the client certificate."),
            Key("key", .path, "A PEM file with the certificate's private key. Defaults to the certificate's file."),
            Key("server_name", .text, "The name in the server's certificate, also sent as SNI. Defaults to the host."),
        ],
        rules: [.key("key", needs: "certificate")]
    )
}

extension ConfigurationReader {
    /// Reads the keys of `KeyTable.clientTLS`.
    func clientTLS(_ reader: inout MappingReader) -> TLSOptions {
        let key = reader.text("key")
        let certificate =
            key == nil
            ? reader.text("certificate")
            : reader.requiredText("certificate", because: "add the certificate that belongs to the key")
        let name = reader.text("server_name")
        if let name, !Characters.isHost(name.value) || name.value.contains(where: ":%".contains) {
            let help = "write a DNS name or an IPv4 address from the server's certificate, without a scheme or a port"
            self.sink.report(.badEndpoint("'server_name' is not a valid name", at: name.span, help: help))
        }
        return TLSOptions(
            authorities: reader.text("ca_file").map { self.directories.resolve($0) },
            certificate: certificate.map { self.directories.resolve($0) },
            key: key.map { self.directories.resolve($0) },
            serverName: name?.value
        )
    }
}
