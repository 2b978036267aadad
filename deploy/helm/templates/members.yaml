{{- define "conclave.memberPod" -}}
{{- $values := .Values.members -}}
{{- $secrets := include "conclave.memberSecrets" . | fromYaml -}}
{{ include "conclave.pod" (list . "member" $values) }}
  serviceAccountName: {{ include "conclave.serviceAccount" . | quote }}
  containers:
    - name: member
      {{- include "conclave.container" (list . $values) | nindent 6 }}
      {{- /* The shell forwards SIGTERM, and kills a member that hangs, long before the grace period ends. */}}
      command:
        - sh
        - -c
        - |
          "$0" "$@" &
          member=$!
          trap 'kill $member; (sleep 15; kill -9 $member) & wait $member 2>/dev/null; code=$?; [ $code = 143 ] && exit 0; exit $code' TERM
          wait $member
        - conclave-node
      {{- $args := include "conclave.args" (list (include "conclave.memberFlags" . | fromYaml) $values.flags) }}
      {{- $args | nindent 6 }}
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef: { fieldPath: metadata.name }
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef: { fieldPath: metadata.namespace }
        {{- /* An annotation sets the flag for one pod. */}}
        - name: CONCLAVE_FORCE_NEW_CLUSTER
          valueFrom:
            fieldRef: { fieldPath: "metadata.annotations['conclave/force-new-cluster']" }
        - { name: CONCLAVE_PEER_FALLBACK_HOST, value: {{ include "conclave.host" (list . "-peers") | quote }} }
        {{- if .Values.networkPolicy.peerNetworkTrusted }}
        - { name: CONCLAVE_PEER_NETWORK_TRUSTED, value: "true" }
        {{- end }}
        {{- with $values.autoFinalizeAfter }}
        - { name: CONCLAVE_AUTO_FINALIZE_AFTER, value: {{ quote . }} }
        {{- end }}
        {{- if .Values.discovery.enabled }}
        {{- include "conclave.discoveryTokenEnv" . | nindent 8 }}
        {{- if not (hasKey ($values.flags | default dict) "grow-to") }}
        - name: CONCLAVE_GROW_TO
          valueFrom:
            configMapKeyRef: { name: {{ include "conclave.name" . }}-membership, key: size }
        {{- end }}
        {{- if .Values.tls.enabled }}
        - { name: NODE_EXTRA_CA_CERTS, value: /etc/conclave/tls/ca.crt }
        {{- end }}
        {{- else }}
        - name: INITIAL_CLUSTER
          valueFrom:
            configMapKeyRef: { name: {{ include "conclave.name" . }}-membership, key: initial-cluster }
        {{- end }}
        {{- include "conclave.clientEnv" . | indent 8 }}
        {{- range $values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
        {{- /* For `doctor` and `recover`. These come last, because the flags refer to other variables. */}}
        - { name: CONCLAVECTL_DEPLOYMENT, value: helm }
        - { name: CONCLAVECTL_DEPLOYMENT_UNIT, value: $(POD_NAMESPACE)/$(POD_NAME) }
        - { name: CONCLAVECTL_MEMBER_FLAGS, value: {{ ($args | fromYaml).args | join "\n" | replace "$(POD_NAME)" "%H" | toJson }} }
      {{- with .Values.backup.credentialsSecret }}
      envFrom:
        - secretRef: { name: {{ quote . }} }
      {{- end }}
      ports:
        - { name: client, containerPort: 2379 }
        - { name: peer, containerPort: 2380 }
        - { name: metrics, containerPort: 2381 }
      {{- include "conclave.probes" (list (include "conclave.memberProbes" .) $values.probes) | indent 6 }}
      {{- include "conclave.memberPreStop" . | nindent 6 }}
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: tmp, mountPath: /tmp }
        {{- range $name, $_ := $secrets }}
        - { name: {{ $name }}, mountPath: /etc/conclave/{{ $name }}, readOnly: true }
        {{- end }}
        {{- range $values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    {{- range $name, $secret := $secrets }}
    - { name: {{ $name }}, secret: { secretName: {{ quote $secret }} } }
    {{- end }}
    {{- range $values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end -}}

{{- include "conclave.defaults" . -}}
{{- $values := .Values.members -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "conclave.metadata" (list . "" "member") | nindent 2 }}
  annotations:
    {{- /* Shows validate.yaml whether an upgrade restarts the members. */}}
    checksum/pod: {{ include "conclave.memberPod" . | sha256sum | quote }}
spec:
  replicas: {{ $values.replicas }}
  serviceName: {{ include "conclave.name" . }}-headless
  {{- /* No member is ready until a quorum runs. Updates still replace one pod at a time. */}}
  podManagementPolicy: Parallel
  minReadySeconds: 5
  {{- /* With whenScaled: Delete, `kubectl scale --replicas=0` would destroy the cluster. */}}
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  selector:
    matchLabels:
      {{- include "conclave.selector" (list . "member") | nindent 6 }}
  template:
    {{- include "conclave.memberPod" . | nindent 4 }}
  {{- include "conclave.volumeClaim" $values.persistence | nindent 2 }}
{{- if .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata := include "conclave.metadata" (list . "" "member") | fromYaml }}
  {{- $own := dict "name" (include "conclave.serviceAccount" .) "annotations" .Values.serviceAccount.annotations }}
  {{- merge $own $metadata | toYaml | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
