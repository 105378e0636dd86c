{{- if .Values.gateway.replicas }}
{{- $name := printf "%s-gateway" .Release.Name }}
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }} }
data:
  gateway.conf: |
    {{- include "bayou.gateway.conf" . | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }} }
spec:
  type: {{ .Values.gateway.serviceType }}
  selector: {{ include "bayou.gateways" . }}
  ports:
    - { name: nats, port: 4222, targetPort: nats }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }} }
spec:
  maxUnavailable: 1
  selector: { matchLabels: {{ include "bayou.gateways" . }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ $name }} }
spec:
  replicas: {{ .Values.gateway.replicas }}
  selector: { matchLabels: {{ include "bayou.gateways" . }} }
  template:
    metadata:
      labels: {{ include "bayou.gateways" . }}
      # New settings replace the pods, one after the other.
      annotations: { checksum/config: {{ include "bayou.gateway.conf" . | sha256sum | quote }} }
    spec:
      terminationGracePeriodSeconds: 15
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 1654, seccompProfile: { type: RuntimeDefault } }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: {{ include "bayou.gateways" . }} }
      containers:
        - name: gateway
          image: "{{ .Values.gateway.image.repository }}:{{ .Values.gateway.image.tag | default .Chart.AppVersion }}"
          args: [ "-c", "/etc/bayou/gateway.conf" ]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          {{- with .Values.gateway.envSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: nats, containerPort: 4222 }
            - { name: monitor, containerPort: 8222 }
            - { name: cluster, containerPort: 6222 }
          resources: {{ toJson .Values.gateway.resources }}
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ ALL ] } }
          livenessProbe: { httpGet: { path: /livez, port: monitor }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: monitor }, periodSeconds: 2 }
          volumeMounts:
            - { name: config, mountPath: /etc/bayou }
            {{- range $use, $secret := .Values.gateway.tls }}{{ if $secret }}
            - { name: {{ $use }}, mountPath: /etc/tls/{{ $use }} }
            {{- end }}{{ end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        {{- range $use, $secret := .Values.gateway.tls }}{{ if $secret }}
        - { name: {{ $use }}, secret: { secretName: {{ quote $secret }} } }
        {{- end }}{{ end }}
{{- end }}
