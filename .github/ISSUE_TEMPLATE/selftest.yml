name: Selftest report
description: You ran lockstep selftest on a real cluster. We want the report even if every test passed.
labels: [selftest]
body:
  - type: textarea
    id: report
    attributes:
      label: Report
      description: >-
        Drop the file of `lockstep selftest --out selftest.txt` here. It has no passwords, accounts or
        addresses, but it shows the names of the cluster's users and its public keys. Issues are public,
        so look through it first.
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Is anything unusual about your setup?
      description: For example mutual TLS, a proxy, or a wrapper around AWS's utility.
