{{- $tls := .Values.tls -}}
{{- if and $tls.enabled $tls.certManager.issuerRef -}}
{{- $name := include "conclave.name" . -}}
{{- $names := include "conclave.serverNames" . | fromJson -}}
{{- $server := dict "commonName" (printf "%s-server" $name) "dnsNames" $names.dns "ipAddresses" $names.ips -}}
{{- $_ := set $server "usages" (list "digital signature" "server auth" "client auth") -}}
{{- $client := dict "commonName" "root" "usages" (list "digital signature" "client auth") -}}
{{- range $suffix, $subject := dict "-tls" $server "-client-tls" $client }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "conclave.metadata" (list $ $suffix "tls") | nindent 2 }}
spec:
  secretName: {{ $name }}{{ $suffix }}
  issuerRef: {{ toJson $tls.certManager.issuerRef }}
  duration: {{ mul 24 $tls.days }}h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  {{- toYaml $subject | nindent 2 }}
{{- end }}
{{- end }}
