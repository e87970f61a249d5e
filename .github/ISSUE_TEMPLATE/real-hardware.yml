name: Result from real hardware
description: You ran "npm run contract" against a real test cluster or account.
body:
  - type: markdown
    attributes:
      value: Thank you. docs/test-cluster.md has the steps. A run that stopped early helps too.
  - type: textarea
    id: files
    attributes:
      label: result.json and transcript.txt
      description: Read both, and drop them here. If you had to remove something, say where.
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Your setup
      description: How many HSMs, FIPS mode or not, the operating system, and the reason shown for each unsettled belief, without your IDs.
  - type: checkboxes
    id: consent
    attributes:
      label: Publishing
      options:
        - label: These files come from AWS, not from the simulator, and may be added to this repository.
          required: true
