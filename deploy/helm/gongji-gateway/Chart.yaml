apiVersion: v2
name: gongji-gateway
description: Runs one region's nodes of Gongji Gateway, which handles medical-insurance payments between regions
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.25.0-0"
