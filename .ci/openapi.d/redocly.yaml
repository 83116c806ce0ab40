extends: [recommended-strict]
telemetry: 'off'
rules:
  # The service paths refuse nothing. That each call under /v1 lists its 4xx is tested in gateway/internal/serving/api.
  operation-4xx-response: 'off'
