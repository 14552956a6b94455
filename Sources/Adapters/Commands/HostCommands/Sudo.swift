// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import SSHClient
import SecretSources
import Synchronization

/// Builds sudo's command line, and supplies its password.
enum Sudo {
    /// The markers as they are printed.
    ///
    /// The command line spells both differently, so a message that quotes it contains neither.
    static let prompt = "selfheal%password:"
    private static let readyMarker = "selfheal:ready\n"
    /// Older versions of sudo read no more than this.
    private static let passwordLimit = 255
    /// Allows two attempts in 15 minutes; by default, `pam_faillock` locks an account after three.
    private static let pauseAfterRefusal = Duration.seconds(600)

    private struct Attempt: Hashable {
        let host: String
        let user: String
        let password: Secret<String>
    }

    /// The times at which passwords were refused, kept for ``pauseAfterRefusal``.
    private static let refusals = Mutex<[Attempt: ContinuousClock.Instant]>([:])

    /// Returns the words before the shell that reads the program.
    ///
    /// `-n` fails at once instead of prompting. `-H` selects the target user's home directory, which holds the receipts.
    static func words(for become: Become, withPassword: Bool) -> [String] {
        let user = ["-H", "-u", become.user, "--"]
        guard withPassword else {
            return ["sudo", "-n"] + user
        }
        let announcer = ["sh", "-c", #"echo selfheal"":ready >&2; exec "$@""#, "selfheal"]
        return ["sudo", "-S", "-p", "selfheal%%password:"] + user + announcer
    }

    /// Reads the password, and runs a command that begins with ``words(for:withPassword:)``.
    ///
    /// A refused password is not sent to the host again for a while, so that monitors do not lock the account.
    static func withPassword(
        from source: SecretSource,
        on host: SSHHost,
        run: (SSHPasswordPrompt) async throws(SSHError) -> SSHCommandResult
    ) async throws(SSHError) -> SSHCommandResult {
        let password = try self.password(from: source, for: host)
        let attempt = Attempt(host: host.label, user: host.user, password: password)
        if let time = self.refusals.withLock({ $0[attempt] }), ContinuousClock.now - time < self.pauseAfterRefusal {
            throw SSHError(
                .invalidCommand,
                "sudo on \(host.label) refused the password of '\(host.user)'; correct 'become.password'. "
                    + "The same password is tried only every 10m, so that the account is not locked"
            )
        }
        let result = try await run(
            SSHPasswordPrompt(prompt: self.prompt, readyMarker: self.readyMarker, password: password)
        )
        if result.wasPasswordRefused {
            let now = ContinuousClock.now
            self.refusals.withLock { times in
                times = times.filter { now - $0.value < Self.pauseAfterRefusal }
                times[attempt] = now
            }
        }
        return result
    }

    private static func password(from source: SecretSource, for host: SSHHost) throws(SSHError) -> Secret<String> {
        let password: Secret<String>
        do throws(SecretReading.Problem) {
            password = try SecretReading.read(source, evenIfExposed: true)
        } catch {
            throw SSHError(.invalidCommand, "the sudo password for \(host.label) is unavailable: \(error.message)")
        }
        let bytes = password.reveal().utf8
        guard (1...self.passwordLimit).contains(bytes.count), !bytes.contains(where: { [0, 10, 13].contains($0) })
        else {
            throw SSHError(
                .invalidCommand,
                "the sudo password for \(host.label) must be one line of 1 to \(self.passwordLimit) bytes; "
                    + "correct 'become.password'"
            )
        }
        return password
    }
}

extension Node {
    /// The password for this node's commands; `nil` if they run as the login user, or none is configured.
    var sudoPassword: SecretSource? {
        self.ssh?.become == nil ? nil : self.ssh?.sudoPassword
    }
}
