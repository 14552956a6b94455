// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The functions that apply a group of writes on the server.
///
/// A group is one call of `selfheal_write`. The server takes no lock until the whole group has arrived, decides the
/// refusals without another round trip, and keeps its query plans even behind a pooler. ``WriteEncoding`` builds the
/// argument.
///
/// Every migration installs the current functions, so a change of them needs a new schema version.
enum WriteFunctions {
    static let sql = PostgresTimeline.function + runs + alerts + outbox + group

    private static let runs = """
        CREATE OR REPLACE FUNCTION selfheal_insert_decisions(n bigint, decisions jsonb) RETURNS void
        LANGUAGE plpgsql AS $$ BEGIN
            INSERT INTO selfheal_decision (run, sequence, checksum, body)
            SELECT n, (d->0)::bigint, (d->1)::bigint, d->>2 FROM jsonb_array_elements(decisions) d
            ON CONFLICT DO NOTHING;
        END $$;

        CREATE OR REPLACE FUNCTION selfheal_add_decisions(w jsonb) RETURNS text LANGUAGE plpgsql AS $$
        DECLARE n bigint;
        BEGIN
            SELECT number INTO n FROM selfheal_run WHERE id = w->>'id' AND state <> 'forgotten';
            IF NOT FOUND THEN RETURN 'unknown'; END IF;
            PERFORM selfheal_insert_decisions(n, w->'decisions');
            RETURN NULL;
        END $$;

        CREATE OR REPLACE FUNCTION selfheal_append(w jsonb) RETURNS text LANGUAGE plpgsql AS $$
        DECLARE n bigint;
        BEGIN
            UPDATE selfheal_run SET sequence = (w->'sequence')::bigint, checksum = (w->'checksum')::bigint,
                updated_at = coalesce((w->>'updated_at')::bigint, updated_at), state = coalesce(w->>'state', state),
                outcome = CASE WHEN w->>'state' IS NULL THEN outcome ELSE w->>'outcome' END
            WHERE id = w->>'id' AND sequence = (w->'after')::bigint RETURNING number INTO n;
            IF NOT FOUND THEN
                IF NOT EXISTS (SELECT FROM selfheal_run WHERE id = w->>'id') THEN RETURN 'unknown'; END IF;
                RAISE 'run % was changed by another process', w->>'id' USING ERRCODE = '\(PostgresSchema.changedState)';
            END IF;
            INSERT INTO selfheal_record (run, sequence, at, checksum, kind, body)
            SELECT n, (r->0)::bigint, (r->1)::bigint, (r->2)::bigint, r->>3, r->>4
            FROM jsonb_array_elements(w->'records') r;
            PERFORM selfheal_insert_decisions(n, w->'decisions');
            RETURN NULL;
        END $$;

        CREATE OR REPLACE FUNCTION selfheal_create_run(w jsonb) RETURNS text LANGUAGE plpgsql AS $$
        DECLARE n bigint; shared bigint;
        BEGIN
            IF EXISTS (SELECT FROM selfheal_run WHERE id = w->>'id') THEN RETURN 'duplicate'; END IF;
            IF w->>'alert' IS NOT NULL THEN
                UPDATE selfheal_alert SET run = w->>'id', answer = 'run'
                WHERE number = (w->'alert')::bigint AND answer IS NULL;
                IF NOT FOUND THEN RETURN 'answered'; END IF;
            END IF;
            n := (SELECT coalesce(max(number), 0) + 1 FROM selfheal_run);
            INSERT INTO selfheal_run VALUES (
                n, w->>'id', w->>'runbook', w->>'title', w->>'plan_digest', w->>'requested_by',
                (w->'created_at')::bigint, w->>'parameters', w->>'locks', w->>'state', w->>'outcome',
                (w->'updated_at')::bigint, 0, (w->'checksum')::bigint);
            IF w->>'inventory_digest' IS NOT NULL THEN
                SELECT number INTO shared FROM selfheal_shared_text WHERE digest = w->>'inventory_digest';
                IF NOT FOUND THEN
                    shared := (SELECT coalesce(max(number), 0) + 1 FROM selfheal_shared_text);
                    INSERT INTO selfheal_shared_text VALUES (shared, w->>'inventory_digest', w->>'inventory');
                END IF;
            END IF;
            INSERT INTO selfheal_run_text VALUES (n, w->>'plan', w->>'source', shared);
            IF w ? 'first' THEN RETURN selfheal_append(w->'first'); END IF;
            RETURN NULL;
        END $$;

        CREATE OR REPLACE FUNCTION selfheal_prune_run(w jsonb) RETURNS boolean LANGUAGE plpgsql AS $$
        DECLARE old selfheal_run; deleted bigint; shared bigint; prefix text;
        BEGIN
            UPDATE selfheal_run SET state = 'forgotten'
            WHERE number = (w->'number')::bigint AND outcome IS NOT NULL RETURNING * INTO old;
            IF NOT FOUND THEN RETURN false; END IF;
            DELETE FROM selfheal_decision WHERE run = old.number
                AND sequence < (SELECT min(sequence) FROM selfheal_record WHERE run = old.number) + (w->'limit')::int;
            DELETE FROM selfheal_record WHERE run = old.number AND sequence = ANY (ARRAY(
                SELECT sequence FROM selfheal_record WHERE run = old.number ORDER BY sequence LIMIT (w->'limit')::int));
            GET DIAGNOSTICS deleted = ROW_COUNT;
            IF deleted = (w->'limit')::int THEN RETURN false; END IF;
            INSERT INTO selfheal_setting VALUES ('forgotten ' || old.id, old.updated_at::text)
            ON CONFLICT (key) DO UPDATE SET value = excluded.value;
            DELETE FROM selfheal_decision WHERE run = old.number;
            prefix := 'receipts of ' || old.id || ' at ';
            DELETE FROM selfheal_setting WHERE key >= prefix AND key < prefix || chr(1114111);
            DELETE FROM selfheal_run_text WHERE run = old.number RETURNING inventory INTO shared;
            DELETE FROM selfheal_shared_text
            WHERE number = shared AND NOT EXISTS (SELECT FROM selfheal_run_text WHERE inventory = shared);
            DELETE FROM selfheal_run WHERE number = old.number;
            RETURN true;
        END $$;

        """

    /// A named delivery gets an extra row for its name, which starts out answered and is pruned like any other.
    private static let alerts = """
        CREATE OR REPLACE FUNCTION selfheal_insert_alert(a jsonb, p_subject text, p_body text, p_answer text) RETURNS bigint
        LANGUAGE plpgsql AS $$
        DECLARE n bigint;
        BEGIN
            INSERT INTO selfheal_alert (number, runbook, subject, began, at, body, answer)
            VALUES ((SELECT coalesce(max(number), 0) + 1 FROM selfheal_alert), a->>'runbook', p_subject, a->>'began',
                (a->'at')::bigint, p_body, p_answer)
            ON CONFLICT (runbook, subject, began) DO NOTHING RETURNING number INTO n;
            RETURN n;
        END $$;

        CREATE OR REPLACE FUNCTION selfheal_is_new_delivery(a jsonb) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
            IF a->>'delivery' IS NULL THEN RETURN true; END IF;
            RETURN selfheal_insert_alert(a, 'delivery ' || (a->>'delivery'), '{}', 'delivered') IS NOT NULL;
        END $$;

        CREATE OR REPLACE FUNCTION selfheal_accept_alert(a jsonb) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
            IF NOT selfheal_is_new_delivery(a) THEN RETURN NULL; END IF;
            IF (a->'is_repeated')::boolean THEN
                DELETE FROM selfheal_alert
                WHERE runbook = a->>'runbook' AND subject = a->>'subject' AND began = a->>'began' AND answer = 'expired';
                UPDATE selfheal_alert SET body = a->>'body'
                WHERE runbook = a->>'runbook' AND subject = a->>'subject' AND began = a->>'began' AND answer IS NULL;
            END IF;
            RETURN selfheal_insert_alert(a, a->>'subject', a->>'body', NULL);
        END $$;

        CREATE OR REPLACE FUNCTION selfheal_resolve_alert(e jsonb, p_answer text) RETURNS boolean LANGUAGE plpgsql AS $$
        DECLARE a jsonb;
        BEGIN
            IF NOT selfheal_is_new_delivery(e->'delivery') THEN RETURN false; END IF;
            FOR a IN SELECT jsonb_array_elements(e->'known') LOOP
                PERFORM selfheal_accept_alert(a);
                UPDATE selfheal_alert SET answer = p_answer
                WHERE runbook = a->>'runbook' AND subject = a->>'subject' AND began = a->>'began' AND answer = 'expired';
            END LOOP;
            UPDATE selfheal_alert SET answer = p_answer
            WHERE subject = e->>'subject' AND answer IS NULL AND e->'ends' ? began;
            FOR a IN SELECT jsonb_array_elements(e->'reopens') LOOP
                UPDATE selfheal_alert SET began = 'resolved ' || number
                WHERE runbook = a->>0 AND subject = e->>'subject' AND began = '';
            END LOOP;
            RETURN true;
        END $$;

        """

    /// An escalation key covers the keys that continue it after a space; `!` is the character after the space.
    private static let outbox = """
        CREATE OR REPLACE FUNCTION selfheal_change_outbox(c jsonb) RETURNS void LANGUAGE plpgsql AS $$
        DECLARE r jsonb;
        BEGIN
            FOR r IN SELECT jsonb_array_elements(c) LOOP
                CASE r->>'change'
                WHEN 'cancel' THEN
                    UPDATE selfheal_outbox SET state = 'cancelled', ended_at = (r->'at')::bigint
                    WHERE escalation >= r->>'key' AND escalation < (r->>'key') || '!' AND state = 'pending';
                WHEN 'retry' THEN
                    DELETE FROM selfheal_outbox WHERE id = r->>'id' AND state IN ('failed', 'expired');
                WHEN 'add' THEN
                    INSERT INTO selfheal_outbox (id, cluster, channel, incident, escalation, due_at, state, body)
                    SELECT r->>'id', r->>'cluster', r->>'channel', r->>'incident', r->>'escalation',
                        (r->'due_at')::bigint, 'pending', r->>'body'
                    WHERE r->>'channel' <> '' OR EXISTS (SELECT FROM selfheal_outbox WHERE incident = r->>'incident')
                    ON CONFLICT DO NOTHING;
                WHEN 'update' THEN
                    UPDATE selfheal_outbox SET state = r->>'state', ended_at = (r->>'ended_at')::bigint, body = r->>'body'
                    WHERE number = (r->'number')::bigint AND (state = 'pending' OR r->>'state' = 'delivered');
                WHEN 'thread' THEN
                    INSERT INTO selfheal_outbox_thread AS t VALUES (r->>'incident', r->>'channel', r->>'state')
                    ON CONFLICT (incident, channel) DO UPDATE SET state = coalesce(excluded.state, t.state);
                WHEN 'status' THEN
                    INSERT INTO selfheal_outbox_channel VALUES (r->>'name', r->>'body')
                    ON CONFLICT (name) DO UPDATE SET body = excluded.body;
                END CASE;
            END LOOP;
        END $$;

        """

    /// Plans are kept for long, so they must not depend on the size that a table had at first.
    ///
    /// The result has a row for each write that was refused or has an answer.
    private static let group = """
        CREATE OR REPLACE FUNCTION selfheal_write(p_term bigint, writes jsonb) RETURNS TABLE (item int, refusal text, reply jsonb)
        LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
        DECLARE w jsonb; stored bigint;
        BEGIN
            SELECT term INTO stored FROM selfheal_store WHERE "only" FOR SHARE;
            IF p_term IS DISTINCT FROM stored THEN
                RAISE 'another engine has taken it over: its term is %, and this engine has term %', stored, p_term
                USING ERRCODE = '\(PostgresSchema.fencedState)';
            END IF;
            IF (SELECT timeline FROM selfheal_lease WHERE "only") <> \(PostgresTimeline.current) THEN
                RAISE 'the database was promoted after this engine took its lease'
                USING ERRCODE = '\(PostgresSchema.fencedState)';
            END IF;
            FOR i IN 0 .. jsonb_array_length(writes) - 1 LOOP
                w := writes->i; item := i; refusal := NULL; reply := NULL;
                CASE coalesce(w->>'write', '')
                WHEN 'append' THEN refusal := selfheal_append(w);
                WHEN '' THEN NULL;
                WHEN 'create_run' THEN refusal := selfheal_create_run(w);
                WHEN 'add_decisions' THEN refusal := selfheal_add_decisions(w);
                WHEN 'accept_alerts' THEN
                    reply := (SELECT jsonb_agg(selfheal_accept_alert(a)) FROM jsonb_array_elements(w->'alerts') a);
                WHEN 'answer_alerts' THEN
                    UPDATE selfheal_alert SET answer = w->>'answer'
                    WHERE number = ANY (ARRAY(SELECT jsonb_array_elements(w->'numbers')::bigint)) AND answer IS NULL;
                WHEN 'resolve_alerts' THEN
                    reply := (
                        SELECT jsonb_agg(selfheal_resolve_alert(e, w->>'answer')) FROM jsonb_array_elements(w->'ends') e);
                WHEN 'prune_alerts' THEN
                    DELETE FROM selfheal_alert WHERE number = ANY (ARRAY(
                        SELECT number FROM selfheal_alert WHERE at < (w->'before')::bigint AND answer IS NOT NULL
                        LIMIT (w->'limit')::int));
                WHEN 'prune_run' THEN reply := to_jsonb(selfheal_prune_run(w));
                WHEN 'prune_tombstones' THEN
                    DELETE FROM selfheal_setting WHERE key = ANY (ARRAY(
                        SELECT key FROM selfheal_setting WHERE key > 'forgotten ' AND key < 'forgotten!'
                            AND CASE WHEN value ~ '^-?[0-9]+$' THEN value::numeric < (w->'before')::bigint END
                        LIMIT (w->'limit')::int));
                WHEN 'prune_audit' THEN
                    UPDATE selfheal_audit SET body = NULL
                    WHERE number BETWEEN (w->'first')::bigint AND (w->'last')::bigint;
                WHEN 'prune_outbox' THEN
                    DELETE FROM selfheal_outbox o
                    WHERE state <> 'pending'
                        AND (ended_at < (w->'before')::bigint OR number <= (
                            SELECT number FROM selfheal_outbox ORDER BY number DESC LIMIT 1 OFFSET (w->'keeping')::bigint))
                        AND NOT EXISTS (SELECT FROM selfheal_run r WHERE r.id = o.incident AND r.outcome IS NULL);
                    DELETE FROM selfheal_outbox_thread t
                    WHERE NOT EXISTS (SELECT FROM selfheal_outbox o WHERE o.incident = t.incident);
                END CASE;
                IF refusal IS NOT NULL OR reply IS NOT NULL THEN RETURN NEXT; END IF;
                CONTINUE WHEN refusal IS NOT NULL;
                IF w ? 'settings' THEN
                    INSERT INTO selfheal_setting SELECT * FROM jsonb_each_text(w->'settings')
                    ON CONFLICT (key) DO UPDATE SET value = excluded.value;
                END IF;
                IF w ? 'audit' THEN
                    INSERT INTO selfheal_audit
                    SELECT (SELECT coalesce(max(number), 0) FROM selfheal_audit) + n, (r->0)::bigint, r->>1, r->>2
                    FROM jsonb_array_elements(w->'audit') WITH ORDINALITY AS a (r, n);
                END IF;
                IF w ? 'outbox' THEN PERFORM selfheal_change_outbox(w->'outbox'); END IF;
            END LOOP;
        END $$;

        """
}
