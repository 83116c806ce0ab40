apiVersion: v2
name: gongji-gateway
description: Runs one region's nodes of Gongji Gateway, which handles medical-insurance payments between regions
version: 0.7.0-dev
appVersion: "0.7.0-dev"
kubeVersion: ">=1.25.0-0"
