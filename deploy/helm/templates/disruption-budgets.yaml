{{- range $component, $values := dict "member" .Values.members "gateway" .Values.gateways }}
{{- if and $values.podDisruptionBudget $values.replicas }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "conclave.metadata" (list $ (printf "-%s" $component) $component) | nindent 2 }}
spec:
  {{- /* A cluster of one or two members has no quorum after any eviction. */}}
  maxUnavailable: {{ ternary 0 1 (and (eq $component "member") (lt (int $values.replicas) 3)) }}
  {{- /* A pod that is not ready, such as a removed member, must not block a node drain. */}}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "conclave.selector" (list $ $component) | nindent 6 }}
{{- end }}
{{- end }}
