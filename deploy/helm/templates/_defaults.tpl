{{/*
Completes .Values with the settings whose default depends on the release: tls.enabled, auth.enabled and the
history's retention. A new release gets TLS, authentication and an hour, and an existing one keeps what its
StatefulSet has. If neither applies, the values must state them. Every template that depends on these includes
this one first.
*/}}
{{- define "conclave.defaults" -}}
{{- $members := .Values.members -}}
{{- $flags := $members.flags | default dict -}}
{{- $flag := "auto-compaction-retention" -}}
{{- $unset := list -}}
{{- range list "tls" "auth" -}}
{{- if kindIs "invalid" (get $.Values .).enabled }}{{ $unset = append $unset (printf "%s.enabled" .) }}{{ end -}}
{{- end -}}
{{- $environment := toJson $members.extraEnv -}}
{{- $hasRetention := or (hasKey $flags $flag) (contains "_AUTO_COMPACTION_RETENTION\"" $environment) -}}
{{- if not $hasRetention }}{{ $unset = append $unset (printf "members.flags.%s" $flag) }}{{ end -}}

{{- if $unset -}}
{{- $name := include "conclave.name" . -}}
{{- $defaults := dict "tls" true "auth" true "retention" "1h" -}}
{{- $reason := "" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $member := first .spec.template.spec.containers -}}
{{- $args := join " " $member.args -}}
{{- $retention := regexFind (printf "--%s=\\S+" $flag) $args | trimPrefix (printf "--%s=" $flag) -}}
{{- $defaults = dict "tls" (contains "--peer-cert-file=/etc/conclave/tls/" $args) "auth" (contains "--root-password-file=/etc/conclave/root/" $args) "retention" $retention -}}
{{- else -}}
{{- if not (include "conclave.seesCluster" .) -}}
{{- $reason = "without access to the cluster, the chart cannot tell a new release from an existing one" -}}
{{- else if lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) -}}
{{- $reason = "the members' volumes exist, but their StatefulSet does not" -}}
{{- else if or .Values.backup.restoreFrom (include "conclave.standbyOf" .) -}}
{{- $reason = "this release continues the data of another cluster" -}}
{{- else if and (not $hasRetention) (or (hasKey $flags "auto-compaction-mode") (contains "_AUTO_COMPACTION_MODE\"" $environment)) -}}
{{- $reason = "the retention depends on auto-compaction-mode" -}}
{{- end -}}
{{- end -}}
{{- if $reason -}}
{{- $secrets := ternary "" ". Each rendering generates new Secrets, which would lock you out, so also set auth.existingSecret, and tls.existingSecret or tls.certManager.issuerRef" (ne (include "conclave.seesCluster" .) "") -}}
{{- fail (printf "%s; set %s. For a new cluster, use tls.enabled=true,auth.enabled=true,members.flags.%s=1h. For existing data, use the settings that it has run with: false if TLS or authentication was off, and 0 to keep all history%s" $reason (join ", " $unset) $flag $secrets) -}}
{{- end -}}
{{- range list "tls" "auth" -}}
{{- if has (printf "%s.enabled" .) $unset }}{{ $_ := set (get $.Values .) "enabled" (get $defaults .) }}{{ end -}}
{{- end -}}
{{- if and (not $hasRetention) $defaults.retention }}{{ $_ := set $members "flags" (set $flags $flag $defaults.retention) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Empty for a tool that only renders the chart, whose lookup does not even return a list. */}}
{{- define "conclave.seesCluster" -}}
{{ if lookup "v1" "Service" .Release.Namespace "" }}true{{ end }}
{{- end -}}
