{{/*
Stops an upgrade before its first restart if the new image would refuse to start with the new values. A member and
a gateway run with --dry-run, in copies of their pods. The member reads the volume of a ready member, on its node.
Without a ready member, there is nothing to protect, and no Job.

A hook runs before the new objects are applied. It therefore gets the new membership as text, and a stand-in for
each Secret that the upgrade has yet to create.
*/}}
{{- include "conclave.defaults" . -}}
{{- $name := include "conclave.name" . -}}
{{- $running := dict -}}
{{- range until (int .Values.members.replicas) -}}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name .) -}}
{{- range dig "status" "conditions" list $pod -}}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $running = $pod }}{{ end -}}
{{- end -}}
{{- end -}}

{{- if $running -}}
{{- $standIn := printf "%s-check" $name -}}
{{- $missing := list -}}
{{- range list "-tls" "-root" "-discovery" -}}
{{- if not (lookup "v1" "Secret" $.Release.Namespace (print $name .)) }}{{ $missing = append $missing (print $name .) }}{{ end -}}
{{- end -}}
{{- $membership := include "conclave.membership" . | fromYaml -}}
{{- $needsStandIn := false -}}

{{- /* The previous release cannot preview a start from another pod. Its gateway has no --dry-run. */ -}}
{{- $script := `conclave-gateway --help | grep -e --dry-run > /dev/null || exit 0
plan=$("$0" "$@" --dry-run); code=$?; echo "$plan"
case $plan in 'plan: wait'*) ;; *) exit $code ;; esac` -}}
{{- $pods := dict "member" (include "conclave.memberPod" . | fromYaml) -}}
{{- if .Values.gateways.replicas }}{{ $_ := set $pods "gateway" (include "conclave.gatewayPod" . | fromYaml) }}{{ end -}}

{{- range $component, $pod := $pods -}}
{{- $spec := omit $pod.spec "topologySpreadConstraints" "affinity" "nodeSelector" -}}
{{- $container := omit (first $spec.containers) "ports" "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" -}}
{{- $_ := set $container "command" (list "sh" "-c" $script (last $container.command)) -}}
{{- /* The node may have no room for a second member. */ -}}
{{- $_ := set $container.resources "requests" (dict "cpu" "10m" "memory" "64Mi") -}}
{{- range $container.env -}}
{{- $source := .valueFrom | default dict -}}
{{- if eq .name "POD_NAME" -}}
{{- $_ := set (unset . "valueFrom") "value" $running.metadata.name -}}
{{- else if eq (dig "configMapKeyRef" "name" "" $source) (printf "%s-membership" $name) -}}
{{- $_ := set (unset . "valueFrom") "value" (get $membership $source.configMapKeyRef.key) -}}
{{- else if has (dig "secretKeyRef" "name" "" $source) $missing -}}
{{- $_ := set $source.secretKeyRef "name" $standIn }}{{ $needsStandIn = true -}}
{{- end -}}
{{- end -}}
{{- range $spec.volumes -}}
{{- if has (dig "secret" "secretName" "" .) $missing }}{{ $_ := set .secret "secretName" $standIn }}{{ $needsStandIn = true }}{{ end -}}
{{- end -}}
{{- if eq $component "member" -}}
{{- $claim := dict "claimName" (printf "data-%s" $running.metadata.name) "readOnly" true -}}
{{- $_ := set $spec "volumes" (append $spec.volumes (dict "name" "data" "persistentVolumeClaim" $claim)) -}}
{{- $_ := set $spec "serviceAccountName" ($running.spec.serviceAccountName | default "default") -}}
{{- end -}}
{{- $_ := set $spec "containers" (list $container) -}}
{{- $_ := set $spec "nodeName" $running.spec.nodeName -}}
{{- $_ := set $spec "tolerations" $running.spec.tolerations -}}
{{- $_ := set $spec "restartPolicy" "Never" -}}
{{- $_ := set $spec "terminationGracePeriodSeconds" 1 -}}
{{- /* No Service may select the pod. */ -}}
{{- $metadata := mergeOverwrite $pod.metadata (include "conclave.pod" (list $ "check" $.Values.scaleDownJob) | fromYaml).metadata }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "conclave.metadata" (list $ (printf "-check-%s" $component) "check") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: {{ ternary "-2" "-1" (eq $component "member") | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template: {{ dict "metadata" $metadata "spec" $spec | toJson }}
{{- end }}

{{- if $needsStandIn }}
{{- $names := include "conclave.serverNames" . | fromJson }}
{{- $pair := genSelfSignedCert $standIn $names.ips $names.dns 1 }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "conclave.metadata" (list . "-check" "check") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: '-3'
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
stringData:
  {{- dict "ca.crt" $pair.Cert "tls.crt" $pair.Cert "tls.key" $pair.Key "token" (randAlphaNum 32) .Values.auth.passwordKey (randAlphaNum 32) | toYaml | nindent 2 }}
{{- end }}
{{- end }}
