// Hides /opt/cloudhsm from the functions with which lockstep looks for AWS's clients. The tests would
// otherwise read the host's client config, and start its utilities. Only this process is affected,
// so a program that a test starts still sees the folder.
const fs = require('node:fs')

for (const name of ['accessSync', 'existsSync', 'readFileSync', 'statSync']) hideFrom(fs, name)
for (const name of ['access', 'readFile']) hideFrom(fs.promises, name)

function hideFrom(api, name) {
  const original = api[name]
  api[name] = (path, ...rest) => {
    const isHidden = /^\/opt\/cloudhsm(\/|$)/.test(path)
    return original(isHidden ? `/nonexistent${path}` : path, ...rest)
  }
}
