apiVersion: v2
name: conclave
description: A strongly consistent, replicated key-value store that is compatible with etcd
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: '>=1.27.0-0'
keywords: [etcd, key-value, raft]
annotations:
  licenses: Apache-2.0
