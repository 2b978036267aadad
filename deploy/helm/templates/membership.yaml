{{/*
Everything that depends on the number of members. Pods read it when they start, so scaling changes no pod
template. Otherwise, a scale-up would restart the running members while new ones are changing the quorum.

An unused key is empty rather than absent, because Helm 3 would keep its old value when it adopts a retained ConfigMap.
*/}}
{{- define "conclave.membership" -}}
{{- $name := include "conclave.name" . -}}
{{- $names := list -}}
{{- $peers := list -}}
{{- range until (int .Values.members.replicas) -}}
{{- $pod := printf "%s-%d" $name . -}}
{{- $names = append $names $pod -}}
{{- $peers = append $peers (printf "%s=%s" $pod (include "conclave.memberUrl" (list $ $pod 2380))) -}}
{{- end }}
size: {{ len $names | quote }}
initial-cluster: {{ join "," $peers | quote }}
{{- /* Stops a rollback to a revision without TLS; see scale-down-job.yaml. */}}
requires-tls: {{ ternary (not .Values.tls.allowPlaintext) "" .Values.tls.enabled | quote }}
{{- /* For each smaller size, the members that scale-down-job.yaml removes to reach it. */}}
{{- range untilStep 1 9 1 }}
remove-for-size-{{ . }}: {{ slice $names (min . (len $names)) | reverse | join "," | quote }}
{{- end }}
{{- end -}}

{{- include "conclave.defaults" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "conclave.metadata" (list . "-membership" "member") | nindent 2 }}
  {{- /* validate.yaml checks a reinstallation against it. Without `lookup`, only the scale-down Job would read the old copy. */}}
  {{- if include "conclave.seesCluster" . }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
data:
  {{- include "conclave.membership" . | trim | nindent 2 }}
  root-secret: {{ ternary (include "conclave.rootSecretEntry" .) "" .Values.auth.enabled | quote }}
