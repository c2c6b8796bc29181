apiVersion: v2
name: ember
description: An Ember cluster that forms and repairs itself
type: application
version: 0.9.0
kubeVersion: ">=1.25.0-0"
