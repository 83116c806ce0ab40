extends: ['spectral:oas']
rules:
  # Every region serves this document, and a platform's contact is its own region's office.
  info-contact: 'off'
