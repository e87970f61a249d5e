// Ends the program unless it runs on Linux. Each simulated HSM listens on a loopback address of its
// own, and macOS has only one. The simulated utilities and the tests also need /bin/sh and /proc.
// Node 12 must be able to parse this file. check-node.js says why.

/** The exit code which says that an error came before any change. */
const NOTHING_CHANGED = 3

const SYSTEM_NAMES = { darwin: 'macOS', win32: 'Windows' }

if (process.platform !== 'linux') {
  const system = SYSTEM_NAMES[process.platform] || process.platform
  process.stderr.write(`lockstep's simulator and tests need Linux, but this is ${system}.

Next: open your clone in its dev container, which needs Docker
  npx @devcontainers/cli up --workspace-folder .
  npx @devcontainers/cli exec --workspace-folder . bash
Or: in VS Code, choose "Dev Containers: Reopen in Container"
`)
  process.exit(NOTHING_CHANGED)
}
