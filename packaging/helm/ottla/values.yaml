# Required: the output of `ottla storage random-uuid`. The volumes are formatted with it, so it can never change.
clusterId: ""
clusterDomain: cluster.local

image:
  # Required, because no image is published.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullSecrets: []

# Set this on OpenShift. It removes runAsUser, runAsGroup and fsGroup, which are otherwise 1000.
platformAssignsUser: false

# Whether Services, disruption budgets, the NetworkPolicy and spreadBy select only pods with the label ottla/cluster.
# If null, it is true for `helm install`, unchanged for `helm upgrade`, and false for `helm template`.
strictSelectors: null

rollout:
  # The pause after each pod, in which the DNS caches of clients and of older nodes learn its new address.
  minReadySeconds: 35
  # How long a deleted pod keeps running while it is not safe to stop. With 0, it makes no check.
  stopWaitSeconds: 120

# Configs of all nodes, such as `log.retention.hours: 72`.
# With three brokers or more, topics default to three replicas and min.insync.replicas=2.
config: {}

brokers:
  # All brokers, including those that are also controllers. Their IDs start at 0.
  # For a single node, set this and controllers.count to 1.
  count: 3
  # Broker N gets entry N as its broker.rack, and the list repeats. It does not place the pods.
  # To run broker N in a particular zone, bind its claim data-RELEASE-N to a volume in that zone.
  racks: []
  # An upgrade alone cannot change this. See "Growing the volumes" in docs/kubernetes.md.
  storage: { size: 10Gi, className: "" }
  # The page cache counts toward the memory limit. See docs/operation.md#sizing.
  resources:
    requests: { cpu: 500m, memory: 1Gi }
    limits: { memory: 1Gi }
  # No two pods share a value of this node label. Leave it empty to run on a single worker.
  spreadBy: kubernetes.io/hostname
  nodeSelector: {}
  tolerations: []

controllers:
  # Neither count nor dedicated can change after the installation.
  count: 3
  # If false, the first brokers are the controllers, and the remaining settings of this section do not apply.
  # If true, the controllers run in a second StatefulSet, with node IDs from 9000.
  dedicated: false
  storage: { size: 5Gi, className: "" }
  resources:
    requests: { cpu: 250m, memory: 1Gi }
    limits: { memory: 1Gi }
  spreadBy: kubernetes.io/hostname
  nodeSelector: {}
  tolerations: []

# TLS, logins, ACLs and a NetworkPolicy.
# An upgrade cannot turn this on or off. The chart's jobs and hooks log in as the same super user as the nodes.
security:
  enabled: true
  # Required if enabled: a Secret with security.properties and, without cert-manager, keystore.pem, ca.pem and crl.pem.
  secretName: ""
  certManager:
    # Such as { name: ottla-ca, kind: Issuer }. It must be a private authority that only administrators can use.
    # It needs cert-manager 1.15 or later, and an issuer that provides ca.crt.
    issuerRef: {}

external:
  # NodePort or LoadBalancer adds a listener for clients outside Kubernetes, with one Service for each broker.
  type: ""
  # What each broker advertises, in the order of their IDs: { host, port, annotations }. Spare entries are allowed.
  addresses: []
  # Without security, anyone who reaches those addresses has all rights.
  allowPlaintext: false

# The console needs sticky sessions. The chart sets them for ingress-nginx and Traefik, and others need annotations.
ingress:
  host: ""
  className: ""
  # The certificate for that host. If empty, the ingress controller uses its default one.
  tlsSecretName: ""
  # Traefik needs this with security: a Secret whose key ca.crt has the authority of the nodes' certificate.
  # With cert-manager, that is RELEASE-certificate. Traefik's Kubernetes CRD provider must be enabled.
  traefikCaSecretName: ""
  annotations: {}

# These need the Prometheus Operator.
monitoring:
  # With security, the Secret also needs the key metrics-token, with the value of ottla.http.metrics.token from
  # security.properties.
  serviceMonitor: false
  alerts: false
  # The labels by which your Prometheus selects both.
  labels: {}

backup:
  # A cron schedule enables backups. They go either to a bucket (s3://BUCKET/PREFIX or az://CONTAINER/PREFIX) or to an existing volume claim.
  schedule: ""
  bucket: ""
  claimName: ""
  # A Secret with variables such as AWS_ACCESS_KEY_ID and AWS_ENDPOINT_URL, or AZURE_STORAGE_CONNECTION_STRING.
  envSecretName: ""
  # How many complete backups to keep. With 0, none are deleted.
  keep: 0
  resources:
    requests: { cpu: 250m, memory: 512Mi }
    limits: { memory: 512Mi }
