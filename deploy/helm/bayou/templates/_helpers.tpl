{{- define "bayou.gateways" -}}
{ app.kubernetes.io/name: bayou, app.kubernetes.io/instance: {{ .Release.Name | quote }}, app.kubernetes.io/component: gateway }
{{- end }}

{{- define "bayou.servers" -}}
{ app.kubernetes.io/instance: {{ .Values.servers.release | quote }}, app.kubernetes.io/component: nats }
{{- end }}

{{- define "bayou.gateway.conf" -}}
port: 4222
http: 8222
server_name: $POD_NAME
jetstream: true
bayou { role: gateway }
cluster {
  name: {{ .Values.servers.name | quote }}
  port: 6222
  no_advertise: true
  routes: [
    {{- range until (int .Values.servers.replicas) }}
    "nats://{{ $.Values.servers.name }}-{{ . }}.{{ $.Values.servers.name }}-headless:6222"
    {{- end }}
  ]
  {{- if .Values.gateway.tls.routes }}
  tls { cert_file: "/etc/tls/routes/tls.crt", key_file: "/etc/tls/routes/tls.key", ca_file: "/etc/tls/routes/ca.crt" }
  {{- end }}
}
{{- if .Values.gateway.tls.clients }}
tls { cert_file: "/etc/tls/clients/tls.crt", key_file: "/etc/tls/clients/tls.key" }
{{- end }}
{{ .Values.gateway.config }}
{{- end }}
