# One release is one region: docs/operations/install.md. The first four must be given.

image: ""        # built from deploy/Containerfile, with tag or digest
filesSecret: ""  # Secret with kek, directory.json, operators.json, ca.crt, platforms-ca.crt, POD.crt and POD.key
keysSecret: ""   # Secret with the files of the key ring

# Keys of docs/gateway.example.yaml. The chart sets node_id, data_dir, listen, peers and tls itself.
# The files of filesSecret stand in /etc/gongji/files, where they follow the Secret; and, for those that only their
# owner may read (passwords), in /run/gongji/private, as they were when the pod started.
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
