{{/* The flags of a member. They must not depend on the number of members: see membership.yaml. */}}
{{- define "conclave.memberFlags" -}}
{{- $scheme := include "conclave.scheme" . -}}
name: $(POD_NAME)
{{- /* A subdirectory, which the member creates with its own user and mode 0700. */}}
data-dir: /data/conclave
auto-join: true
{{- /* The volumes outlive a scale-down, so a later scale-up starts on the data of removed members. */}}
rejoin-after-removal: true
listen-client-urls: {{ include "conclave.urls" (list . "0.0.0.0:2379") }}
listen-peer-urls: {{ include "conclave.urls" (list . "0.0.0.0:2380") }}
listen-metrics-urls: http://0.0.0.0:2381
advertise-client-urls: {{ include "conclave.urls" (list . (printf "$(POD_NAME).%s:2379" (include "conclave.host" (list . "-headless")))) }}
initial-advertise-peer-urls: {{ include "conclave.memberUrl" (list . "$(POD_NAME)" 2380) }}
{{- if include "conclave.standbyOf" . }}
standby: true
initial-cluster: {{ quote .Values.standby.of }}
initial-cluster-token: {{ quote .Values.standby.token }}
{{- else if .Values.discovery.enabled }}
discovery: {{ $scheme }}://{{ include "conclave.host" (list . "-discovery") }}:8087/$(DISCOVERY_TOKEN)
{{- else }}
initial-cluster: $(INITIAL_CLUSTER)
initial-cluster-token: {{ include "conclave.name" . }}.{{ .Release.Namespace }}
{{- end }}
{{- if .Values.monitoring.serviceMonitor.enabled }}
metrics: extensive
{{- end }}
{{- include "conclave.tlsFlags" . }}
{{- if .Values.tls.enabled }}
peer-client-cert-auth: true
{{- /* Only the server certificate has this name, so a user's certificate cannot act as a peer. */}}
peer-cert-allowed-hostname: {{ include "conclave.host" (list . "-members") }}
{{- /* Pod addresses change, and DNS reports them late. */}}
peer-skip-client-san-verification: true
{{- end }}
{{- if .Values.auth.enabled }}
root-password-file: /etc/conclave/root/{{ .Values.auth.passwordKey }}
{{- end }}
{{- with .Values.backup }}
{{- with .url }}
backup-url: {{ quote . }}
{{- end }}
{{- with .restoreFrom }}
restore-from: {{ quote . }}
{{- end }}
{{- if and .url .maxAge }}
backup-max-age: {{ quote .maxAge }}
{{- end }}
{{- if and (or .url .restoreFrom) .encryptionSecret }}
backup-key-file: /etc/conclave/backup/key
{{- end }}
{{- end }}
{{- if .Values.feed.natsUrls }}
feed-nats: {{ join "," .Values.feed.natsUrls | quote }}
{{- if .Values.feed.tokenSecret }}
feed-nats-token-file: /etc/conclave/nats-token/token
{{- end }}
{{- if .Values.feed.credsSecret }}
feed-nats-creds-file: /etc/conclave/nats-creds/creds
{{- end }}
{{- end }}
{{- end -}}

{{/* The stored values that --reuse-values applies may lack this key. */}}
{{- define "conclave.standbyOf" -}}
{{ (.Values.standby | default dict).of | default "" }}
{{- end -}}

{{/* The Secrets that a member mounts, by their directory in /etc/conclave. */}}
{{- define "conclave.memberSecrets" -}}
{{- if .Values.tls.enabled }}
tls: {{ include "conclave.tlsSecret" . | quote }}
{{- end }}
{{- if .Values.auth.enabled }}
root: {{ include "conclave.rootSecret" . | quote }}
{{- end }}
{{- with .Values.backup.encryptionSecret }}
backup: {{ quote . }}
{{- end }}
{{- with .Values.feed.tokenSecret }}
nats-token: {{ quote . }}
{{- end }}
{{- with .Values.feed.credsSecret }}
nats-creds: {{ quote . }}
{{- end }}
{{- end -}}

{{/*
The client port opens when the member has joined the cluster and has enabled authentication. A restore or
a wait for quorum can come first, so the startup probe allows an hour. Liveness does not depend on quorum,
and a member that fails a probe does not get the pod's long grace period.
*/}}
{{- define "conclave.memberProbes" -}}
startup: { tcpSocket: { port: client }, periodSeconds: 1, failureThreshold: 3600, terminationGracePeriodSeconds: 20 }
liveness: { httpGet: { path: /livez, port: metrics }, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6, terminationGracePeriodSeconds: 20 }
{{- /* A learner is never ready, but its peers and Helm wait for that. */}}
readiness: { httpGet: { path: {{ ternary "/readyz" "/livez" (empty (include "conclave.standbyOf" .)) }}, port: metrics }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3 }
{{- end -}}

{{/*
With the Parallel policy, a rollout deletes a pod even if another member is down, and it ignores disruption
budgets. The policy cannot change, because the members must start together. A deleted member therefore keeps
running until the others have a quorum without it. The output of the hook goes to the member's log.
*/}}
{{- define "conclave.memberPreStop" -}}
{{- $delay := ternary .Values.shutdownDelaySeconds 0 (empty .Values.gateways.replicas) -}}
lifecycle:
  preStop:
    exec:
      command:
        - sh
        - -c
        - sleep {{ int $delay }}; node -e "$0" "$POD_NAME" {{ include "conclave.scheme" . }}://127.0.0.1:2380 0.0.0.0:2382 {{ include "conclave.host" (list . "-headless") }} 2>&1 | tee /proc/1/fd/2
        - {{ .Files.Get "files/wait-for-quorum.js" | toJson }}
{{- end -}}
