# One Helm release runs one region. See docs/operations/install.md. Only image is required.

image: ""  # The image built from deploy/Containerfile, with a tag or digest.

# An optional Secret with a key-encryption key (KEK) for each pod, under the pod's name, as 64 hexadecimal digits.
# Pass --kek-file /run/gongji/kek to "gateway region create", "join" and "restore". Otherwise each node generates its KEK
# and stores it on its volume.
kekSecret: ""

# If true, the pods start without a node, so that you can work on their volumes. This stops the region.
maintenance: false

# The volume source of /tmp. Copies of the state go there if the data volume is too full. The default is an emptyDir.
tmpVolume: {}
extraVolumes: []       # Additional pod volumes, for example a claim that all nodes share for the backup target.
extraVolumeMounts: []  # The mount points of those volumes in the pod's containers.

# The cluster membership is stored in the region's log. Changing only this value does not add or remove a member.
replicas: 3
# No two nodes run in the same topology domain. Use topology.kubernetes.io/zone to spread them across zones.
topologyKey: kubernetes.io/hostname
clusterDomain: cluster.local
serviceType: ClusterIP  # The Service type of the platform API.
storage:
  size: 100Gi    # See docs/capacity.md. helm upgrade alone cannot change it: see docs/operations/install.md.
  className: ""  # If empty, the cluster's default class is used. The storage must make writes durable on fsync.
resources:
  requests: {cpu: "1", memory: 2Gi}
initImage: busybox:1.37.0
imagePullSecrets: []
podAnnotations: {}
nodeSelector: {}
tolerations: []

# The remaining values are only for a region that was set up by hand, whose keys are in two Secrets. See
# docs/operations/upgrade.md.
filesSecret: ""  # The Secret with kek, directory.json, operators.json, ca.crt, platforms-ca.crt, POD.crt and POD.key.
keysSecret: ""   # The Secret with the files of the key ring.

# If true, each pod copies its certificate to its volume, where the node can renew it.
renewCertificates: false

# The content of one node's gateway.yaml.
# Pass it with --set-file regionConfig=FILE.
# Without it, config must set region, kafka.brokers, directory.roots and the federation's directory.threshold.
regionConfig: ""

# Settings from docs/gateway.example.yaml. They override regionConfig, unless they are empty, 0 or false.
# The chart sets node_id, data_dir, listen, peers and tls itself.
# A file name without a folder refers to a file in filesSecret. Certificates, their keys, the directory (the signed
# member list) and the list of security officers are read from /etc/gongji/files, which is updated when the Secret
# changes. Other files, such as passwords, are copied to /run/gongji/private when the pod starts, and read from there.
config:
  region: ""
  kafka:
    brokers: []
  directory:
    file: /etc/gongji/files/directory.json
    roots: []
  keys:
    dir: /var/lib/gongji/keys
    kek_file: /run/gongji/private/kek
  operators:
    file: /etc/gongji/files/operators.json
  api_tls:       # Here and in admin_tls, cert_file and key_file default to the pod's own certificate and key.
    client_ca_file: /etc/gongji/files/platforms-ca.crt
