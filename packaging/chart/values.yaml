# The image that you built from packaging/Dockerfile, with its tag or digest. Required.
# It may also be a map with repository, tag, digest and pullPolicy.
image:
imagePullPolicy: ""
imagePullSecrets: []

# The objects are called RELEASE, or RELEASE-nameOverride, or fullnameOverride. Set one for each alias in an umbrella chart.
# Don't change them after the installation: renamed pods get empty volumes.
nameOverride: ""
fullnameOverride: ""
# For all objects and pods, but not for the volume claims.
commonLabels: {}
commonAnnotations: {}

# Before you lower this, let the last pods leave: see "Scaling" in docs/deployment.md.
replicas: 3

# Knobs as in snakepit.yaml, but a variable of the container is $(NAME) and not ${NAME}.
# They override the image's snakepit.yaml, but not that of a deployed folder.
# Port 8080 has TLS by http_tls_auto, unless you set http_tls_cert or http_plain here.
knobs:
  log_level: info

# Where each pod gets the knob zone. It also spreads the pods over zones, unless you set topologySpreadConstraints.
#   pod:  from the pod's label topology.kubernetes.io/zone, which Kubernetes sets from 1.35 on.
#   node: an init container reads that label of the pod's Node. The chart makes a ClusterRole for that.
zoneFrom: ""

# A Secret of your own, with the cluster's secret under the key "secret". If it's empty, the chart makes one.
# Set it if you render the chart without access to the cluster, as `helm template` does.
existingSecret: ""

# Each pod's volume. Kubernetes refuses a change after the installation.
storage:
  size: 10Gi
  className: ""

# The chart raises it to what a stop can take: 16 minutes, or what follows from knobs.stream_timeout or knobs.shutdown_timeout.
# It doesn't see the image's snakepit.yaml. A pod without a running job stops in seconds.
terminationGracePeriodSeconds: 60

# With /readyz, a pool that fails on all pods takes the other pools off the Service too.
# With /readyz/sessions, a pod stays on it while it has a majority.
readinessPath: /readyz

# A rolling update stops the last pod even while another one is down. Use OnDelete then.
updateStrategy: RollingUpdate

# The callers' Service. It also takes nodePort, and other fields of a Service's spec, such as loadBalancerSourceRanges.
service:
  type: ClusterIP
  port: 8080
  labels: {}
  annotations: {}

ingress:
  enabled: false
  className: ""
  labels: {}
  annotations: {}
  hosts: [] # such as {host: tools.example.com, paths: [{path: /, pathType: Prefix}]}; paths is optional
  tls: []

# For the Prometheus Operator. It sets the knob health_metrics, so port 8081 serves metrics without a token.
serviceMonitor:
  enabled: false
  interval: ""
  labels: {}
  annotations: {}

# Who may connect, as lists of a NetworkPolicy's peers. Outgoing connections stay free.
networkPolicy:
  enabled: false
  clusterFrom: [] # port 7070, besides the cluster's own pods
  httpFrom: []    # port 8080; empty: everyone
  healthFrom: []  # port 8081; empty: everyone

# The pods' account. Add `automount: true` if your tools need its token, which serviceAccountName mounts by itself.
serviceAccount:
  create: false
  name: ""
  annotations: {}

# These are merged into the container's restricted context, and into its probes.
securityContext: {}
livenessProbe: {}
readinessProbe: {}

# These go into the pod or its container as they are.
resources:
  requests: {cpu: 500m, memory: 512Mi}
env: []
envFrom: []
volumes: []
volumeMounts: []
initContainers: []
extraContainers: []
podLabels: {}
podAnnotations: {}
priorityClassName: ""
runtimeClassName: ""
schedulerName: ""
dnsPolicy: ""
dnsConfig: {}
hostAliases: []
serviceAccountName: ""
nodeSelector: {}
tolerations: []
# A constraint without a labelSelector counts this cluster's pods.
topologySpreadConstraints: []
# If it's empty, the pods prefer different machines.
affinity: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
