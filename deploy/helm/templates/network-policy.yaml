{{- $policy := .Values.networkPolicy -}}
{{- if $policy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "conclave.metadata" (list . "" "network") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "conclave.releaseSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }, { port: 2380 }, { port: 2382 }, { port: 8087 }]
      from:
        - podSelector:
            matchLabels:
              {{- include "conclave.releaseSelector" . | nindent 14 }}
    - ports: [{ port: 2379 }]
      {{- with $policy.clientsFrom }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{ port: 2381 }]
      {{- with $policy.metricsFrom }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
