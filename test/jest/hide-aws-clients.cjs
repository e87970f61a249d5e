// Makes /opt/cloudhsm look missing, as it is on a host without AWS's clients. lockstep would
// otherwise read that host's client config, and start its utilities. Only this process is affected,
// so the real lockstep that an end-to-end test starts still sees the folder.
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
