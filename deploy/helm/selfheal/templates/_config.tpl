{{/* The text of selfheal.yaml: the value 'config' and the keys that the chart sets. */}}
{{- define "selfheal.config" -}}
{{- $config := deepCopy (.Values.config | default dict) -}}
{{- $name := include "selfheal.fullname" . -}}

{{- if and (gt (int .Values.replicaCount) 1) (not .Values.ha.enabled) -}}
{{- fail "replicaCount is above 1, but a SQLite store admits one daemon; set ha.enabled=true and ha.secret" -}}
{{- end -}}
{{- if and .Values.ha.enabled (not .Values.ha.secret) -}}
{{- fail "ha.enabled needs ha.secret, the name of a Secret with the keys postgres-url and audit-signing.key" -}}
{{- end -}}

{{- $reserved := list "store.folder" "http.listen" "store.postgres" "high_availability.cluster" "high_availability.instance" -}}
{{- if .Values.ha.enabled -}}
{{- $reserved = append $reserved "security.audit.key_directory" -}}
{{- end -}}
{{- range $path := $reserved -}}
{{- $value := $config -}}
{{- range splitList "." $path -}}
{{- $value = get ($value | default dict) . -}}
{{- end -}}
{{- if $value -}}
{{- fail (printf "config.%s is set by the chart; remove it, and see the values persistence, service and ha" $path) -}}
{{- end -}}
{{- end -}}

{{/* The store's directory must belong to the daemon's user, and the root of a volume belongs to root. */}}
{{- $own := dict "store" (dict "folder" "/var/lib/selfheal/store") "http" (dict "listen" "0.0.0.0:9480") -}}

{{/* The chart has no certificate or token to give, so it accepts the risks of a listener that stays inside the cluster. */}}
{{- $http := $config.http | default dict -}}
{{- $isInternal := eq .Values.service.type "ClusterIP" -}}
{{- if not (or $http.tls (hasKey $http "allow_plain_http")) -}}
{{- if not $isInternal -}}
{{- fail "service.type exposes the listener outside the cluster; set config.http.tls, or accept the risk with config.http.allow_plain_http=true" -}}
{{- end -}}
{{- $_ := set $own.http "allow_plain_http" true -}}
{{- end -}}
{{- if not (or $http.metrics (hasKey $http "allow_anonymous")) -}}
{{- if or (not $isInternal) $http.url (and .Values.istio.enabled .Values.istio.gateways) -}}
{{- fail "the listener is reachable from outside the cluster; set config.http.metrics.token, or accept the risk with config.http.allow_anonymous={metrics}" -}}
{{- end -}}
{{- $_ := set $own.http "allow_anonymous" (list "metrics") -}}
{{- end -}}

{{- if not (or $config.cluster $config.clusters $config.include) -}}
{{- $node := dict "name" "localhost" "host" "127.0.0.1" "roles" (list "local") "monitors" list -}}
{{- $_ := set $own "cluster" (dict "name" "default" "nodes" (list $node)) -}}
{{- end -}}
{{- if .Values.ha.enabled -}}
{{- $nodes := list -}}
{{- range until (int (max 1 .Values.replicaCount)) -}}
{{- $pod := printf "%s-%d" $name . -}}
{{- $nodes = append $nodes (dict "id" $pod "host" (printf "%s.%s-peers.%s.svc" $pod $name $.Release.Namespace) "port" 9480) -}}
{{- end -}}
{{- $_ := set $own "high_availability" (dict "cluster" (dict "nodes" $nodes)) -}}
{{- $_ = set $own.store "postgres" "${SELFHEAL_POSTGRES_URL}" -}}
{{- $_ = set $own "security" (dict "audit" (dict "key_directory" "/run/secrets/selfheal-audit")) -}}
{{- end -}}
{{- toYaml (mergeOverwrite $config $own) -}}
{{- end }}

{{/* A digest of the settings that need a restart. The daemon reloads the others. */}}
{{- define "selfheal.restartDigest" -}}
{{- $config := include "selfheal.config" . | fromYaml -}}
{{- $clusters := keys ($config.clusters | default dict) | sortAlpha -}}
{{- list $config.store $config.high_availability $clusters | toJson | sha256sum -}}
{{- end }}
