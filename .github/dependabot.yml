version: 2

updates:
  - package-ecosystem: npm
    directories: [/, /scripts/validators]
    schedule:
      interval: weekly
    groups:
      # The bundle should have one copy of what these share.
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
