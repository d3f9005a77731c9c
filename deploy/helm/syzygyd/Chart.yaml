apiVersion: v2
name: syzygyd
description: The Syzygy daemon, which coordinates the migrations of one database by many clusters
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.29.0-0"
