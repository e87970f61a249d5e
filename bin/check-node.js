// Ends the program with one sentence, unless "engines" in package.json allows this Node.
// Node parses a file and its static imports before it runs any of them. So the files in this folder
// use only syntax that Node 12 knows, and load the rest with import().
import { readFileSync } from 'node:fs'

/** The exit code which says that an error came before any change. */
const NOTHING_CHANGED = 3

const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'))
const ranges = engines.node.split(' || ').map(parseRange)

if (!ranges.some(allowsThisNode)) {
  const needed = ranges.map(describeRange).join(' or ')
  process.stderr.write(
    `lockstep needs Node ${needed}, but this is Node ${process.versions.node}.\n`,
  )
  process.exit(NOTHING_CHANGED)
}

/** Parses a range of the form `^20.19.0` or `>=24.0.0`. */
function parseRange(range) {
  const [, operator, major, minor] = /^(\^|>=)(\d+)\.(\d+)\.0$/.exec(range)
  return { major: Number(major), minor: Number(minor), allowsLaterMajors: operator === '>=' }
}

function allowsThisNode(range) {
  const [major, minor] = process.versions.node.split('.').map(Number)
  if (major === range.major) return minor >= range.minor
  return major > range.major && range.allowsLaterMajors
}

function describeRange({ major, minor, allowsLaterMajors }) {
  return allowsLaterMajors ? `${major}.${minor} and newer` : `${major} (from ${major}.${minor})`
}
