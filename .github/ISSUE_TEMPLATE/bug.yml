name: Bug report
description: lockstep did something wrong, or didn't understand AWS's utility.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Issues are public. To report a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: what
    attributes:
      label: What happened, and what did you expect?
      description: Give the command, the error and its code. Replace your IDs, addresses and names in them.
    validations:
      required: true
  - type: textarea
    id: transcript
    attributes:
      label: Transcript
      description: >-
        If the command talks to HSMs, add `--transcript transcript.txt` to it, or to the command that its error advises.
        The file has the dialog with AWS's utility, without passwords.
        Replace your names, addresses and IDs in it, and drop it here.
  - type: textarea
    id: selftest
    attributes:
      label: Selftest report
      description: >-
        If you have a disposable cluster, run `lockstep selftest --out selftest.txt` there, and drop the file here.
        It lets us reproduce a problem with AWS's utility. Never run the selftest on a production cluster.
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The output of `lockstep --version`, the version of AWS's utility, and the HSM type.
    validations:
      required: true
