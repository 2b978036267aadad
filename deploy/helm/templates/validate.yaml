{{/* Rejects values that the schema cannot check. This template produces no objects. */}}
{{- $tls := .Values.tls -}}
{{- if and $tls.existingSecret $tls.certManager.issuerRef -}}
{{- fail "tls.existingSecret and tls.certManager.issuerRef are both set; choose one" -}}
{{- end -}}
{{- if and (or $tls.existingSecret $tls.certManager.issuerRef) (not $tls.enabled) -}}
{{- fail "a certificate source is set, but TLS is disabled; set tls.enabled=true" -}}
{{- end -}}
{{- if and .Values.auth.existingSecret (not .Values.auth.enabled) -}}
{{- fail "auth.existingSecret is set, but authentication is disabled; set auth.enabled=true" -}}
{{- end -}}

{{- $membership := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-membership" (include "conclave.name" .)) -}}
{{- $running := dig "data" "initial-cluster" "" $membership -}}
{{- $url := include "conclave.memberUrl" (list . (printf "%s-0" (include "conclave.name" .)) 2380) -}}
{{- if and $running (not (contains (printf "=%s" $url) $running)) -}}
{{- fail (printf "the members' URLs would change to %s, but the cluster has %s; tls.enabled and clusterDomain cannot change after installation. Install a new release and move the data with `conclavectl migrate`" $url $running) -}}
{{- end -}}
