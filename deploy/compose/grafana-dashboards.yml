apiVersion: 1
providers:
  - { name: Selfheal, type: file, options: { path: /etc/grafana/dashboards } }
