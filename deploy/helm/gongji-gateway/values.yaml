# One release is one region: docs/operations/kubernetes.md. The first three values must be given.

image: ""        # built from deploy/Containerfile, with tag or digest
filesSecret: ""  # Secret with kek, directory.json, operators.json, ca.crt, platforms-ca.crt, POD.crt and POD.key
keysSecret: ""   # Secret with the files of the key ring

# The text of one node's gateway.yaml, as gateway region init and join wrote it: --set-file regionConfig=FILE.
# Without it, config must have region, kafka.brokers, directory.roots, and the federation's directory.threshold.
regionConfig: ""

# Keys of docs/gateway.example.yaml. They override regionConfig, unless they are empty, 0 or false.
# The chart sets node_id, data_dir, listen, peers and tls itself.
# A file name without a folder means a file of filesSecret. Certificates, their keys, the directory and the officers are
# read from /etc/gongji/files, which follows the Secret. Other files, such as passwords, are read from a copy in
# /run/gongji/private that is made when the pod starts.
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
  api_tls:       # here and in admin_tls, cert_file and key_file are the pod's own unless given
    client_ca_file: /etc/gongji/files/platforms-ca.crt

# true: the pods run no node, so that you can restore their volumes. The region is stopped.
maintenance: false

tmpVolume: {}          # the volume source of /tmp, which a restore needs for two copies of the state; empty: an emptyDir
extraVolumes: []       # of the pod, for example a claim that all nodes share for config.backup.target
extraVolumeMounts: []  # where the gateway sees them

replicas: 3      # the members stand in the region's log: changing this alone adds or removes none
topologyKey: kubernetes.io/hostname  # no two nodes share one of these; topology.kubernetes.io/zone for zones
clusterDomain: cluster.local
serviceType: ClusterIP  # of the platforms' API
storage:
  size: 100Gi
  className: ""  # empty: the cluster's default; it must keep its promises about fsync
resources:
  requests: {cpu: "1", memory: 2Gi}
initImage: busybox:1.37.0
imagePullSecrets: []
podAnnotations: {}
nodeSelector: {}
tolerations: []
