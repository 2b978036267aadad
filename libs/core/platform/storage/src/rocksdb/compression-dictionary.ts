/**
 * The zstd dictionary of state format 2: strings that kube-apiserver stores in most pods and nodes.
 * It is built in, because a dictionary sampled from stored values would retain deleted data.
 *
 * Stored rows cannot be decompressed with any other bytes. A change requires a new state format.
 */

/** Formats fields as `managedFields` does. */
const fields = (names: string): string => names.replace(/\w+/g, '"f:$&":{}').replaceAll(' ', ',');

const condition = (type: string): string =>
  `"k:{\\"type\\":\\"${type}\\"}":{".":{},${fields('lastProbeTime lastTransitionTime status type')}},`;

const toleration = (taint: string): string =>
  `node.kubernetes.io/${taint}\x12\x06Exists\x1a\x00"\tNoExecute(\xac\x02`;

const STRINGS = [
  // Nodes and workloads.
  'MemoryPressure KubeletHasSufficientMemory kubelet has sufficient memory available ',
  'DiskPressure KubeletHasNoDiskPressure kubelet has no disk pressure ',
  'PIDPressure KubeletHasSufficientPID kubelet has sufficient PID available ',
  'KubeletReady kubelet is posting ready status InternalIP Hostname ephemeral-storage hugepages-2Mi ',
  'beta.kubernetes.io/arch kubernetes.io/hostname topology.kubernetes.io/zone linux amd64 ',
  'node.kubernetes.io/instance-type volumes.kubernetes.io/controller-managed-attach-detach ',
  'kubectl.kubernetes.io/last-applied-configuration deployment.kubernetes.io/revision ',
  '{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"annotations":{},"labels":{',
  fields('lastHeartbeatTime message reason affinity emptyDir command serviceAccountName'),
  fields('tolerations nodeSelector initContainers replicas selector template observedGeneration'),
  // Pod metadata.
  'k8s\x00\n\t\n\x02v1\x12\x03Pod\x12 app.kubernetes.io/name app.kubernetes.io/instance ',
  'controller-revision-hash pod-template-hash DaemonSet StatefulSet \nReplicaSet\x1a',
  '*\x07apps/v10\x018\x01\x8a\x01\n\x17kube-controller-manager\x12\x06Update\x1a\x02v1"\b\b',
  '\x10\x002\bFieldsV1:{"f:metadata":{"f:annotations":{".":{},"f:generateName":{},"f:labels":{',
  '".":{},"f:app.kubernetes.io/name":{},"f:pod-template-hash":{}},"f:ownerReferences":{".":{},',
  '"k:{\\"uid\\":\\"\\"}":{}}},"f:spec":{"f:containers":{"k:{\\"name\\":\\"\\"}":{".":{},',
  '"f:args":{},"f:env":{".":{},"k:{\\"name\\":\\"\\"}":{".":{},"f:name":{},"f:valueFrom":{".":{},',
  '"f:secretKeyRef":{}}},"f:fieldRef":{}}},"k:{\\"name\\":\\"\\"}":{".":{},"f:name":{},"f:value":{}}},',
  `${fields('image imagePullPolicy')},"f:livenessProbe":{".":{},"f:failureThreshold":{},`,
  `"f:httpGet":{".":{},${fields('path port scheme')}},`,
  `${fields('initialDelaySeconds periodSeconds successThreshold timeoutSeconds')}},"f:name":{},`,
  '"f:ports":{".":{},"k:{\\"containerPort\\":8080,\\"protocol\\":\\"TCP\\"}":{".":{},',
  `${fields('containerPort name protocol')}}},"f:readinessProbe":{".":{},"f:resources":{".":{},`,
  `"f:limits":{".":{},"f:memory":{}},"f:requests":{".":{},${fields('cpu memory')}}},`,
  '"f:securityContext":{".":{},"f:allowPrivilegeEscalation":{},"f:capabilities":{".":{},',
  `"f:drop":{}},"f:runAsNonRoot":{}},${fields('terminationMessagePath terminationMessagePolicy')},`,
  '"f:volumeMounts":{".":{},"k:{\\"mountPath\\":\\"/etc/\\"}":{".":{},',
  `${fields('mountPath name')}}}}},${fields('dnsPolicy enableServiceLinks restartPolicy')},`,
  `${fields('schedulerName securityContext terminationGracePeriodSeconds')},"f:volumes":{".":{},`,
  `"f:configMap":{".":{},${fields('defaultMode name')}},"f:name":{}}}}}B\x00\x8a\x01`,
  '\n\x07kubelet\x12\x06Update\x1a\x02v1"\b\b{"f:status":{"f:conditions":{".":{},',
  ...['ContainersReady', 'Initialized', 'PodReadyToStartContainers', 'Ready'].map(condition),
  `${fields('containerStatuses hostIP hostIPs phase podIP')},"f:podIPs":{".":{},`,
  '"k:{\\"ip\\":\\"10.\\"}":{".":{},"f:ip":{}}},"f:startTime":{}}}B\x06status\x12',
  // Pod specification.
  '\n\x15kube-api-access-\x12k\xd2\x01h\n\x0e"\f\n\x00\x10\x97\x1c\x1a\x05token\n(\x1a&\n\x12\n\x10',
  "kube-root-ca.crt\x12\x10\n\x06ca.crt\x12\x06ca.crt\n)\x12'\n%\n\tnamespace\x12\x18\n\x02v1\x12\x12",
  'metadata.namespace\x10\xa4\x03\x12"\x03TCP*\x00:\x12\r\n\x03cpu\x12\x06\n\x04\x12\x11\n\x06memory',
  '\x10\x01\x1a-/var/run/secrets/kubernetes.io/serviceaccount"\x002\x00/healthz\x12\x07\b\x00\x10',
  '\x1a\x00\x1a\x00"\x04HTTP\x10\x00\x18\x01 \n(\x010\x03j\x14/dev/termination-logr\fIfNotPresent',
  '\x80\x01\x00\x88\x01\x00\x90\x01\x00\xa2\x01\x04File\x1a\x06Always \x1e2\fClusterFirstB\x07default',
  'X\x00`\x00h\x00r\x00\x82\x01\x00\x8a\x01\x00\x9a\x01\x11default-scheduler',
  `\xb2\x016\n\x1c${toleration('not-ready')}\xb2\x018\n\x1e${toleration('unreachable')}`,
  '\xc2\x01\x00\xc8\x01\x00\xf0\x01\x01\xfa\x01\x14PreemptLowerPriority\x1a',
  // Pod status.
  '\n\x07Running\x121\n\x19PodReadyToStartContainers\x12\x04True\x1a\x00"\b\b',
  '\x06\x10\x00*\x002\x00\x12#\n\x0bInitialized\x12\x04True\x1a\x00"\b\b',
  "\x06\x10\x00*\x002\x00\x12'\n\x0fContainersReady\x12\x04True\x1a\x00",
  '\x06\x10\x00*\x002\x00\x12$\n\fPodScheduled\x12\x04True\x1a\x00"\b\b',
  '@sha256:BMcontainerd://H\x01J\tBurstableZ\x00 BestEffort Guaranteed',
];

export const compressionDictionary = (): Buffer => Buffer.from(STRINGS.join(''), 'latin1');
