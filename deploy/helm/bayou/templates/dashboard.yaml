{{- if .Values.dashboard.enabled }}
apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }}-dashboard }
spec:
  selector: {{ include "bayou.servers" . }}
  # Each server keeps the history for its own charts.
  sessionAffinity: ClientIP
  ports:
    - { name: http, port: {{ .Values.dashboard.port }} }
{{- end }}
