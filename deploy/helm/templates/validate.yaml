{{/* Rejects values that the schema cannot check. This template produces no objects. */}}
{{- include "conclave.defaults" . -}}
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

{{- $name := include "conclave.name" . -}}
{{- $membership := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-membership" $name) -}}

{{/* The ConfigMap outlives its release, and applies for as long as any of the volumes does. */}}
{{- if and .Release.IsInstall $membership -}}
{{- $kept := $membership.data -}}
{{- $hasVolumes := false -}}
{{- range until (int $kept.size) -}}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name .) }}{{ $hasVolumes = true }}{{ end -}}
{{- end -}}
{{- $needed := list -}}
{{- if and (get $kept "requires-tls") (not $tls.enabled) }}{{ $needed = append $needed "tls.enabled=true" }}{{ end -}}
{{- if lt (int .Values.members.replicas) (int $kept.size) }}{{ $needed = append $needed (printf "members.replicas=%s" $kept.size) }}{{ end -}}
{{- with get $kept "root-secret" -}}
{{- if or (not $.Values.auth.enabled) (ne . (include "conclave.rootSecretEntry" $)) -}}
{{- $needed = append $needed (printf "auth.enabled=true with the root password in the Secret %s" (replace "/" ", key " .)) -}}
{{- end -}}
{{- end -}}
{{- if not $hasVolumes -}}
{{- $membership = dict -}}
{{- else if $needed -}}
{{- fail (printf "the volumes of an uninstalled release exist, and its cluster needs %s. Install with those values, or delete the claims data-%s-* to start an empty cluster. If that release had wrong values itself, delete the ConfigMap %s-membership to skip this check" (join " and " $needed) $name $name) -}}
{{- end -}}
{{- end -}}

{{- $running := dig "data" "initial-cluster" "" $membership -}}
{{- $url := include "conclave.memberUrl" (list . (printf "%s-0" $name) 2380) -}}
{{- $wasPlaintext := contains (printf "=%s" (replace "https:" "http:" $url)) $running -}}
{{- if and $running (not $wasPlaintext) (not (contains (printf "=%s" $url) $running)) -}}
{{- fail (printf "the members' URLs would change to %s, but the cluster has %s; TLS cannot be turned off, and clusterDomain cannot change. Install a new release and move the data with `conclavectl migrate`" $url $running) -}}
{{- end -}}

{{- $isTrusted := .Values.networkPolicy.peerNetworkTrusted -}}
{{- if and $isTrusted (not .Values.networkPolicy.enabled) -}}
{{- fail "networkPolicy.peerNetworkTrusted is set, but any pod can reach the peer port; set networkPolicy.enabled=true" -}}
{{- end -}}
{{- if and .Values.auth.enabled (or (not $tls.enabled) $tls.allowPlaintext) (not $isTrusted) -}}
{{- fail "with authentication, members reject gateways and new members that have no certificate; set networkPolicy.enabled=true,networkPolicy.peerNetworkTrusted=true. If your cluster does not enforce NetworkPolicies, keep that only until you have completed \"Enable TLS in a running cluster\" in docs/guides/operators/helm.md. A new release can set tls.enabled=true instead" -}}
{{- end -}}

{{- $members := .Values.members -}}

{{- with include "conclave.standbyOf" . -}}
{{- if or (ne (int $members.replicas) 1) $.Values.gateways.replicas $.Values.discovery.enabled (not $.Values.standby.token) -}}
{{- fail "a standby requires standby.token, members.replicas=1, gateways.replicas=0 and no discovery" -}}
{{- end -}}
{{- if contains (printf ",%s-0=" $name) (printf ",%s" .) -}}
{{- fail "the standby's member would have the name of a member of the primary; choose another release name" -}}
{{- end -}}
{{- end -}}

{{/* The restarts that the members' preStop hook cannot make safe. */}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $checksum := dig "metadata" "annotations" "checksum/pod" "" $set -}}
{{- $ready := dig "status" "readyReplicas" 0 $set | int -}}
{{- if and $ready (ne $checksum (include "conclave.memberPod" . | sha256sum)) (not $members.allowDowntime) -}}
{{- if and $tls.enabled (not $tls.allowPlaintext) -}}
{{- if $wasPlaintext -}}
{{- fail "members without certificates cannot connect to members that require TLS, so the cluster would lose its quorum; first upgrade with tls.allowPlaintext=true, or set members.allowDowntime=true" -}}
{{- end -}}
{{- if and (contains "http://0.0.0.0:2380" (toJson $set.spec.template)) (ne $set.status.currentRevision $set.status.updateRevision) -}}
{{- fail "some members may not have their certificates yet; keep tls.allowPlaintext=true until `kubectl rollout status` returns" -}}
{{- end -}}
{{- end -}}
{{- if eq (int $members.replicas) 2 -}}
{{- fail "this upgrade restarts the members, and a cluster of 2 has no quorum while one restarts; set members.replicas=3, or set members.allowDowntime=true" -}}
{{- end -}}
{{- end -}}
