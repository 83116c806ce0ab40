apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "gongji.labels" . }}
spec:
  type: {{ .Values.serviceType }}
  selector: {{ include "gongji.labels" . }}
  ports:
    - {name: api, port: 18000}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{ include "gongji.labels" . }}
spec:
  clusterIP: None
  # The nodes must reach each other before any of them can become ready.
  publishNotReadyAddresses: true
  selector: {{ include "gongji.labels" . }}
  ports:
    - {name: admin, port: 18001}
    - {name: peer, port: 18002}
