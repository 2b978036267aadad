{{- range $component, $values := dict "member" .Values.members "gateway" .Values.gateways }}
{{- if and $values.podDisruptionBudget $values.replicas }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "conclave.metadata" (list $ (printf "-%s" $component) $component) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "conclave.selector" (list $ $component) | nindent 6 }}
{{- end }}
{{- end }}
