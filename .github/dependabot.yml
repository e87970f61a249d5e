version: 2

updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    groups:
      # The package should have one copy of what these share.
      aws-sdk:
        patterns: ['@aws-sdk/*', '@smithy/*']
    ignore:
      # lockstep runs on Node 20.
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
      - dependency-name: '@oclif/plugin-autocomplete'
        versions: ['>=3.3.0']

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
