apiVersion: v2
name: gongji-gateway
description: The nodes of one region's gateway for medical-insurance payments between regions
version: 0.2.0
kubeVersion: ">=1.25.0-0"
