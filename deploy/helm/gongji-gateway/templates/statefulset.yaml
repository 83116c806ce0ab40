{{- $secrets := include "gongji.usesSecrets" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "gongji.labels" . }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ .Values.replicas }}
  # The first node cannot become ready without the others. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "gongji.labels" . }}
  template:
    metadata:
      labels: {{ include "gongji.labels" . }}
      {{- $sum := include (print .Template.BasePath "/configmap.yaml") . | sha256sum }}
      annotations: {{ merge (dict "checksum/config" $sum) .Values.podAnnotations | toJson }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 90
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ .Values.topologyKey }}
              labelSelector:
                matchLabels: {{ include "gongji.labels" . }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: prepare
          image: {{ quote .Values.initImage }}
          command:
            - sh
            - -c
            - |
              {{- .Files.Get (ternary "prepare.sh" "prepare-secrets.sh" (not $secrets)) | trim | nindent 14 }}
              {{- if .Values.renewCertificates }}
              {{- .Files.Get "prepare-certificate.sh" | trim | nindent 14 }}
              {{- end }}
          {{- if or .Values.kekSecret .Values.renewCertificates }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          {{- end }}
          securityContext: {{ include "gongji.confinement" . }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- if $secrets }}
            - {name: files, mountPath: /etc/gongji/files, readOnly: true}
            - {name: keys, mountPath: /etc/gongji/keys, readOnly: true}
            {{- else if .Values.kekSecret }}
            - {name: kek, mountPath: /etc/gongji/kek, readOnly: true}
            {{- end }}
            - {name: private, mountPath: /run/gongji}
            - {name: data, mountPath: /var/lib/gongji}
      containers:
        - name: gateway
          image: {{ quote .Values.image }}
          {{- if $secrets }}
          args: {{ if .Values.maintenance }}[idle]{{ else }}[--config, /etc/gongji/config/$(POD).yaml]{{ end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          {{- else }}
          workingDir: /var/lib/gongji/node
          args: {{ if .Values.maintenance }}[idle]{{ else }}[--config, /var/lib/gongji/node/gateway.yaml, --await-setup]{{ end }}
          {{- end }}
          ports:
            - {name: api, containerPort: 18000}
            - {name: admin, containerPort: 18001}
            - {name: peer, containerPort: 18002}
          {{- if not .Values.maintenance }}
          # The admin listener serves these paths without a client certificate. Liveness does not use /readyz, because
          # a node that is not ready is waiting for the other nodes, and a restart does not help.
          startupProbe:
            httpGet: {path: /healthz, port: admin, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
            {{- /* A node that waits for its setup does not listen yet, and the authority's reply can take weeks. */}}
            failureThreshold: {{ if $secrets }}120{{ else }}100000000{{ end }}
          livenessProbe:
            httpGet: {path: /healthz, port: admin, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- end }}
          securityContext: {{ include "gongji.confinement" . }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- include "gongji.mounts" . | nindent 12 }}
        {{- if or .Values.maintenance (not $secrets) }}
        # The gateway's image has no shell.
        - name: shell
          image: {{ quote .Values.initImage }}
          {{- if not $secrets }}
          workingDir: /var/lib/gongji/node
          {{- end }}
          command: [sh, -c, "trap exit TERM; while true; do sleep 1; done"]
          securityContext: {{ include "gongji.confinement" . }}
          resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {cpu: 500m, memory: 256Mi}}
          volumeMounts:
            {{- include "gongji.mounts" . | nindent 12 }}
        {{- end }}
      volumes:
        {{- if $secrets }}
        - {name: config, configMap: {name: {{ .Release.Name }}}}
        - {name: files, secret: {secretName: {{ quote .Values.filesSecret }}, defaultMode: 0440}}
        - {name: keys, secret: {secretName: {{ quote .Values.keysSecret }}, defaultMode: 0440}}
        {{- else if .Values.kekSecret }}
        - {name: kek, secret: {secretName: {{ quote .Values.kekSecret }}, defaultMode: 0440}}
        {{- end }}
        # This volume is in memory, so that neither the offline keys nor a Secret's key-encryption key reach a disk.
        - {name: private, emptyDir: {medium: Memory, sizeLimit: {{ if $secrets }}8Mi{{ else }}64Mi{{ end }}}}
        - {{ merge (dict "name" "tmp") (.Values.tmpVolume | default (dict "emptyDir" dict)) | toJson }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
