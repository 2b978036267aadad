{{/*
A CA, a server certificate and client certificates for root and the declared users. An upgrade reuses them,
unless the CA, the names, tls.days or tls.revision have changed.
*/}}
{{- include "conclave.defaults" . -}}
{{- $tls := .Values.tls -}}
{{- if and $tls.enabled (not $tls.existingSecret) (not $tls.certManager.issuerRef) -}}
{{- $name := include "conclave.name" . -}}
{{- $ca := dict -}}
{{- with (lookup "v1" "Secret" .Release.Namespace (printf "%s-ca" $name)).data -}}
{{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") -}}
{{- else -}}
{{- $ca = genCA (printf "%s CA" $name) 3650 -}}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "conclave.metadata" (list . "-ca" "tls") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- $server := set (include "conclave.serverNames" . | fromJson) "commonName" (printf "%s-server" $name) }}
{{- $client := dict "commonName" "root" "dns" (list) "ips" (list) }}
{{- $subjects := dict "-tls" $server "-client-tls" $client }}
{{- range $suffix, $user := include "conclave.certificateUsers" . | fromJson }}
{{- $_ := set $subjects $suffix (set (deepCopy $client) "commonName" $user) }}
{{- end }}
{{- range $suffix, $subject := $subjects }}
{{- $inputs := list $ca.Cert $subject $tls.days $tls.revision | toJson | sha256sum }}
{{- $existing := lookup "v1" "Secret" $.Release.Namespace (printf "%s%s" $name $suffix) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "conclave.metadata" (list $ $suffix "tls") | nindent 2 }}
  annotations:
    checksum/inputs: {{ quote $inputs }}
type: kubernetes.io/tls
data:
  {{- if eq (dig "metadata" "annotations" "checksum/inputs" "" $existing) $inputs }}
  {{- toYaml $existing.data | nindent 2 }}
  {{- else }}
  {{- $pair := genSignedCert $subject.commonName $subject.ips $subject.dns (int $tls.days) $ca }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
  {{- end }}
{{- end }}
{{- end }}
