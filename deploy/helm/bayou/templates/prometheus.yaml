{{- if .Values.prometheus.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: {{ .Release.Name | quote }}, labels: {{ toJson .Values.prometheus.labels }} }
spec:
  {{- .Files.Get "alerts.yml" | nindent 2 }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: { name: {{ .Release.Name }}-servers, labels: {{ toJson .Values.prometheus.labels }} }
spec:
  selector: { matchLabels: {{ include "bayou.servers" . }} }
  podMetricsEndpoints:
    - { port: monitor, path: /metrics, relabelings: [ { targetLabel: job, replacement: bayou } ] }
    - { port: monitor, path: /metrics/consumers, relabelings: [ { targetLabel: job, replacement: bayou-consumers } ] }
    # One server answers for the whole cluster.
    - port: monitor
      path: /metrics/jetstream
      relabelings:
        - { action: keep, sourceLabels: [ __meta_kubernetes_pod_name ], regex: ".*-0" }
        - { targetLabel: job, replacement: bayou-jetstream }
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: { name: {{ .Release.Name }}-gateways, labels: {{ toJson .Values.prometheus.labels }} }
spec:
  selector: { matchLabels: {{ include "bayou.gateways" . }} }
  podMetricsEndpoints:
    - { port: monitor, path: /metrics, relabelings: [ { targetLabel: job, replacement: bayou } ] }
{{- end }}
