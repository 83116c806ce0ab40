{{- define "gongji.labels" -}}
{app.kubernetes.io/name: {{ .Chart.Name }}, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{- define "gongji.confinement" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* Not empty if the nodes get their configuration from the chart, and their keys from Secrets. */}}
{{- define "gongji.usesSecrets" -}}
{{ if or .Values.filesSecret .Values.keysSecret .Values.regionConfig }}true{{ end }}
{{- end }}

{{- define "gongji.mounts" -}}
{{ if include "gongji.usesSecrets" . -}}
- {name: config, mountPath: /etc/gongji/config, readOnly: true}
- {name: files, mountPath: /etc/gongji/files, readOnly: true}
- {name: private, mountPath: /run/gongji, readOnly: true}
{{- else -}}
- {name: private, mountPath: /run/gongji}
{{- end }}
- {name: data, mountPath: /var/lib/gongji}
- {name: tmp, mountPath: /tmp}
{{- range .Values.extraVolumeMounts }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* Replaces each plain file name in a section of the configuration with its path in the pod. */}}
{{- define "gongji.placeFiles" -}}
{{- $section := . }}
{{- range $key, $value := $section }}
  {{- if kindIs "map" $value }}
    {{- include "gongji.placeFiles" $value }}
  {{- else if and (regexMatch "(^|_)file$" $key) $value (not (isAbs (toString $value))) }}
    {{- $public := has $key (list "file" "ca_file" "client_ca_file" "cert_file" "key_file") }}
    {{- $_ := set $section $key (print (ternary "/etc/gongji/files/" "/run/gongji/private/" $public) $value) }}
  {{- end }}
{{- end }}
{{- end }}
