import { expect, test } from '@jest/globals'
import { lineOfNoBreakSpace } from '../../../src/core/text/bash.js'

// In these tests, ~ stands for the space.
const SPACES = ['\u00a0', '\u202f', '\u200b']

test.each([
  ['./signer~start', 1],
  ['./signer start~', 1],
  ['./signer~"start"', 1],
  ['./signer start~# a comment', 1],
  ['echo $#~a', 1],
  ["# It's time.\n./signer~start # It's done.", 2],
  ['echo "one\ntwo"\n~./signer start', 3],
  ["echo it\\'s~time 'now'", 1],
  ['cat~<< END\ntext\nEND', 1],
  ["cat << END\nIt's text.\nEND\n./signer~start 'now'", 4],
])('in %j, a no-break space breaks line %i', (code, line) => {
  for (const space of SPACES) expect(lineOfNoBreakSpace(code.replace('~', space))).toBe(line)
})

test.each([
  './signer\tstart',
  '#~Starts it.',
  './signer start #~Starts it.',
  'echo "5~min"',
  'echo "a \\" and 5~min"',
  "echo 'one\n5~min'",
  'cat << END\n5~min\nEND',
  'cat << END-OF-TEXT\n5~min\nEND-OF-TEXT',
  'echo "$(printf %s "5~min")"',
  "echo $'it\\'s 5~min'",
  "cat <<-'END' | logger\n\tone\n\t5~min\n\tEND\ntrue",
])('in %j, a no-break space is only text', (code) => {
  for (const space of SPACES) expect(lineOfNoBreakSpace(code.replace('~', space))).toBeNull()
})
