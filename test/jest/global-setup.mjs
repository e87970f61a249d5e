// Keeps the settings of the person who runs the tests away from them. Jest calls this once, before
// it starts its workers. A test file has only a copy of `process.env`, and a change to that copy
// wouldn't reach the programs that the test starts.

export default function isolateFromSettings() {
  for (const name of Object.keys(process.env))
    if (/^(AWS_|LOCKSTEP_|DEBUG$)/.test(name)) delete process.env[name]

  // Without these, AWS's clients read the files in ~/.aws.
  process.env.AWS_CONFIG_FILE = '/dev/null'
  process.env.AWS_SHARED_CREDENTIALS_FILE = '/dev/null'

  // Without SHELL, oclif looks up the account, which fails if that has no name.
  process.env.SHELL ??= '/bin/sh'
}
