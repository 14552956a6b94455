// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// The TLS and SASL settings of a listener, for a command that has no configuration yet.
struct KafkaAccessOptions: ParsableArguments {
    @Flag(help: "Connect with TLS. The options --ca-file and --certificate imply it.")
    var tls = false

    @Option(help: ArgumentHelp("The authorities to trust, in place of the system's.", valueName: "pem"))
    var caFile: String?

    @Option(help: ArgumentHelp("The client certificate.", valueName: "pem"))
    var certificate: String?

    @Option(help: ArgumentHelp("The certificate's private key, if it is in another file.", valueName: "pem"))
    var key: String?

    @Option(help: ArgumentHelp("PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER.", valueName: "mechanism"))
    var sasl: String?

    @Option(help: "The SASL user, or the OAuth client's id.")
    var user: String?

    @Option(
        help: ArgumentHelp("The variable that holds the password, or the OAuth client's secret.", valueName: "name")
    )
    var passwordEnv: String?

    @Option(help: ArgumentHelp("The file that holds it instead.", valueName: "path"))
    var passwordFile: String?

    @Option(help: ArgumentHelp("OAUTHBEARER: the token endpoint.", valueName: "url"))
    var tokenUrl: String?

    @Option(help: ArgumentHelp("OAUTHBEARER: the scopes to request there.", valueName: "scopes"))
    var tokenScope: String?

    @Option(help: ArgumentHelp("OAUTHBEARER: the authorities to trust there.", valueName: "pem"))
    var tokenCaFile: String?

    @Option(
        help: ArgumentHelp("OAUTHBEARER: a program that prints a token, in place of --token-url.", valueName: "program")
    )
    var tokenCommand: String?

    @Flag(help: "Send the secret of PLAIN or OAUTHBEARER to other machines without TLS.")
    var allowUnencrypted = false

    /// Refuses a login whose secret would reach the host unencrypted.
    func checkLogin(to host: String) throws(ValidationError) {
        let access = try self.access()
        if access.login?.mechanism.sendsSecret == true, access.encryption == nil, !host.isLoopbackHost,
            !self.allowUnencrypted
        {
            throw ValidationError(
                "the login would be sent unencrypted; add --tls, or accept the risk with --allow-unencrypted"
            )
        }
    }

    /// Returns the settings, with absolute paths.
    func access() throws(ValidationError) -> KafkaAccess {
        guard self.key == nil || self.certificate != nil else {
            throw ValidationError("--key needs --certificate")
        }
        let encryption = TLSOptions(
            authorities: self.caFile?.absolutePath,
            certificate: self.certificate?.absolutePath,
            key: self.key?.absolutePath
        )
        let isEncrypted = self.tls || encryption != TLSOptions()
        return KafkaAccess(encryption: isEncrypted ? encryption : nil, login: try self.login())
    }

    private func login() throws(ValidationError) -> KafkaAccess.Login? {
        let (password, token) = (try self.password(), try self.token())
        guard let name = self.sasl else {
            guard self.user == nil, password == nil, token == nil else {
                throw ValidationError("a login needs --sasl MECHANISM")
            }
            return nil
        }
        guard let mechanism = KafkaAccess.Login.Mechanism(rawValue: name.uppercased()) else {
            let known = KafkaAccess.Login.Mechanism.allCases.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("--sasl must be one of \(known)")
        }
        guard (mechanism == .oauthBearer) == (token != nil) else {
            throw ValidationError("--sasl OAUTHBEARER, and no other mechanism, needs --token-url or --token-command")
        }
        if case .program = token {
            guard self.user == nil, password == nil else {
                throw ValidationError("--token-command takes no user or password")
            }
        } else if self.user?.isEmpty != false || password == nil {
            throw ValidationError("--sasl needs --user, and --password-env or --password-file")
        }
        return KafkaAccess.Login(mechanism, user: self.user ?? "", password: password, token: token)
    }

    private func password() throws(ValidationError) -> SecretSource? {
        switch (self.passwordEnv, self.passwordFile?.absolutePath) {
        case (nil, nil): return nil
        case (.some, .some): throw ValidationError("give either --password-env or --password-file")
        case (let name?, nil):
            guard name.first?.isNumber == false,
                name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
            else {
                throw ValidationError(
                    "--password-env takes the name of a variable, such as KAFKA_PASSWORD, and not its value"
                )
            }
            return .variable(name)
        case (nil, let path?):
            guard !path.contains("}") else {
                throw ValidationError("the path of --password-file cannot contain '}'")
            }
            return .file(path)
        }
    }

    private func token() throws(ValidationError) -> KafkaAccess.TokenSource? {
        guard let url = self.tokenUrl else {
            guard self.tokenScope == nil, self.tokenCaFile == nil else {
                throw ValidationError("--token-scope and --token-ca-file need --token-url")
            }
            return self.tokenCommand.map { .program(words: [$0.contains("/") ? $0.absolutePath : $0]) }
        }
        guard self.tokenCommand == nil else {
            throw ValidationError("give either --token-url or --token-command")
        }
        guard WebURL(url)?.isConfidential == true else {
            throw ValidationError("--token-url must be an https:// URL without a user or password")
        }
        return .endpoint(url: url, scope: self.tokenScope, authorities: self.tokenCaFile?.absolutePath)
    }
}
