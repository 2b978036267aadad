{{/*
A Secret with one random entry. An upgrade reuses its value. It outlives the release, like the volumes whose
data depends on it. (list $ suffix component key)
*/}}
{{- define "conclave.randomSecret" -}}
{{- $ := first . -}}
{{- $existing := lookup "v1" "Secret" $.Release.Namespace (printf "%s%s" (include "conclave.name" $) (index . 1)) -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "conclave.metadata" (initial .) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{ last . | quote }}: {{ dig "data" (last .) (randAlphaNum 32 | b64enc) $existing | quote }}
{{- end -}}

{{- include "conclave.defaults" . -}}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
---
{{ include "conclave.randomSecret" (list . "-root" "member" .Values.auth.passwordKey) }}
{{- end }}
{{- if and .Values.discovery.enabled (not .Values.discovery.existingSecret) }}
---
{{ include "conclave.randomSecret" (list . "-discovery" "discovery" "token") }}
{{- end }}
