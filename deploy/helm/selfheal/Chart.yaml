apiVersion: v2
name: selfheal
description: A runbook engine that monitors and heals Kafka and other services
type: application
version: 0.6.0
appVersion: "0.6.0"
