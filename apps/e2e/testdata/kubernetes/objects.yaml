# Objects of many kinds, for comparing `conclavectl get --decode` with kubectl. They avoid the few defaults that the
# API server adds when it reads an object, such as the labels of a Job that has none.
apiVersion: v1
kind: List
items:
- { apiVersion: v1, kind: Namespace, metadata: { name: shop, labels: { tier: "1" } } }
- { apiVersion: v1, kind: ServiceAccount, metadata: { name: default }, automountServiceAccountToken: false }
- apiVersion: v1
  kind: ConfigMap
  metadata: { name: web }
  data: { script: "#!/bin/sh\n  echo 'é: 1'\n", enabled: "on", empty: "", colour: "\e[31m" }
  binaryData: { blob: AP8B }
- { apiVersion: v1, kind: Secret, metadata: { name: db }, stringData: { password: hunter1, user: admin } }
- apiVersion: v1
  kind: Pod
  metadata: { name: web }
  spec: &pod
    terminationGracePeriodSeconds: 0
    securityContext: { runAsUser: 0, supplementalGroups: [1, 2] }
    volumes:
    - { name: tmp, emptyDir: { sizeLimit: 1Gi } }
    - { name: config, configMap: { name: web, defaultMode: 0o440 } }
    containers:
    - name: web
      image: web:1
      args: [--port, "8080", ""]
      ports: [{ name: http, containerPort: 8080 }]
      env: [{ name: PASSWORD, valueFrom: { secretKeyRef: { name: db, key: password, optional: false } } }]
      resources: { limits: { cpu: 500m, memory: 128Mi }, requests: { cpu: "0.25" } }
      livenessProbe: { httpGet: { port: http } }
      readinessProbe: { tcpSocket: { port: 8080 } }
- apiVersion: apps/v1
  kind: Deployment
  metadata: { name: web }
  spec:
    replicas: 0
    strategy: { rollingUpdate: { maxSurge: 25%, maxUnavailable: 0 } }
    selector: &selector { matchLabels: &labels { app: web } }
    template: &template { metadata: { labels: *labels }, spec: *pod }
- { apiVersion: apps/v1, kind: ReplicaSet, metadata: { name: web }, spec: { selector: *selector, template: *template } }
- { apiVersion: apps/v1, kind: DaemonSet, metadata: { name: web }, spec: { selector: *selector, template: *template } }
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: { name: web }
  spec:
    selector: *selector
    template: *template
    serviceName: web
- { apiVersion: apps/v1, kind: ControllerRevision, metadata: { name: web }, revision: 1, data: { spec: { list: [1, 2.5, null] } } }
- { apiVersion: batch/v1, kind: Job, metadata: { name: report, labels: *labels }, spec: &job { template: { spec: { restartPolicy: Never, containers: [{ name: a, image: a }] } } } }
- { apiVersion: batch/v1, kind: CronJob, metadata: { name: report }, spec: { schedule: "*/5 * * * *", jobTemplate: { spec: *job } } }
- { apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: *labels, ports: [{ port: 80, targetPort: http }] } }
- { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: data }, spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } }
- { apiVersion: v1, kind: PersistentVolume, metadata: { name: data }, spec: { accessModes: [ReadWriteOnce], capacity: { storage: 1Gi }, hostPath: { path: /data } } }
- { apiVersion: v1, kind: Node, metadata: { name: worker }, spec: { taints: [{ key: a, effect: NoExecute, timeAdded: "2030-01-01T00:00:00Z" }] } }
- { apiVersion: v1, kind: Event, metadata: { name: web.1 }, involvedObject: { kind: Pod, name: web, namespace: default }, message: "Back-off: 10s" }
- { apiVersion: v1, kind: LimitRange, metadata: { name: limits, namespace: shop }, spec: { limits: [{ type: Container, max: { cpu: "2" } }] } }
- { apiVersion: v1, kind: ResourceQuota, metadata: { name: quota, namespace: shop }, spec: { hard: { pods: "10" } } }
- { apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: { name: worker }, spec: { renewTime: "2030-01-01T00:00:00.012345Z" } }
- { apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: { name: web }, addressType: IPv4, endpoints: [{ addresses: [10.1.0.1], conditions: { ready: false } }] }
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: { name: web }
  spec: { rules: [{ host: "*.example.org", http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }] } }] }
- { apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: { name: web }, spec: { podSelector: {}, ingress: [{ ports: [{ port: 80 }] }, {}] } }
- { apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: { name: web }, spec: { selector: *selector, minAvailable: 50% } }
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: { name: web }
  spec: { maxReplicas: 3, scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web } }
- { apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: { name: empty } }
- { apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: { name: reader }, rules: [{ apiGroups: [""], resources: ["*"], verbs: [get] }] }
- { apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: { name: ann }, roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: empty }, subjects: [{ kind: User, name: ann }] }
- { apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: { name: fast }, provisioner: example.org/disk, parameters: { iops: "3000" } }
- { apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: { name: disk.example.org }, spec: {} }
- { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: low }, value: -10 }
- { apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: { name: sandbox }, handler: sandbox, overhead: { podFixed: { memory: 64Mi } } }
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  metadata: { name: replicas }
  spec:
    matchConstraints: { resourceRules: [{ apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments] }] }
    validations: [{ expression: "object.spec.replicas <= 5" }]
