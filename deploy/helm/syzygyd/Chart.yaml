apiVersion: v2
name: syzygyd
description: The Syzygy daemon, which coordinates zero-downtime schema migrations across regions
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"
