// Fails if code, tests or docs use a word that the project has replaced. See "Words" in CONTRIBUTING.md.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** What to write instead, and the words that it replaces. Lookbehinds exempt AWS's texts and the fleet file's names. */
const WORDS = {
  'who does it: you, AWS, lockstep, an HSM': /\b(nobody|somebody|whoever|anybody)\b/i,
  'the standard verb': /\b(anew|stands|(go|goes|gone) on|(take|taken) along|stays? behind|all the same)\b/i,
  'the whole command': /\bthe same command again\b/i,
  admin: /(?<!crypto |TEST-|syncUser|second_|extracted by another )officer/i,
  MFA: /(?<!loginWithout|key, which is the )second.?factor/i,
  rollback: /\bway back\b/i,
  skipped: /\b(debts?|owe[ds])\b/i,
  unchanged: /\buntouched\b/i,
  'verify, evidence': /\bpro(ve[dsn]?|ving|ofs?)\b/i,
  inventory: /roster/i,
  state: /ledger/i,
  'modified, verified': /tamper|vouch/i,
  'signing request, approval': /\bpackets?\b|ceremon/i,
  copy: /\bhand(s|ed)? (over|out)\b/i,
  'format…': /InWords/,
  error: /trouble(?!shoot)/i,
  'American spelling': /colour|catalogue|licence|recognis|synchronis|cancelled/i,
}

const root = join(import.meta.dirname, '..')
const files = ['src', 'test', 'docs', 'deploy']
  .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((file) => join(folder, file)))
  .concat('README.md', 'CONTRIBUTING.md', 'SECURITY.md')
  .filter((file) => /\.(ts|mjs|md)$/.test(file))

for (const file of files) {
  for (const [index, line] of readFileSync(join(root, file), 'utf8').split('\n').entries()) {
    for (const [better, words] of Object.entries(WORDS)) {
      const [word] = words.exec(line) ?? []
      if (word === undefined) continue
      console.error(`${file}:${index + 1}: instead of "${word}", write ${better}`)
      process.exitCode = 1
    }
  }
}
