import { dirname, resolve } from 'node:path'
import type { HostProblem } from '../../common/problems/host.js'
import { shellWord } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { formatFault, formatWriteFault } from './file-faults.js'
import { type Rows, refused, usage } from './row.js'

const MOVE_STATE =
  'Set LOCKSTEP_STATE_DIR to a writable folder. In a container, put it on a volume.'

export const HOST_ROWS: Rows<HostProblem> = {
  WORKING_FOLDER_MISSING: refused('The working folder was deleted', () => [
    'the working folder was deleted',
    'Change to a folder that exists.',
  ]),
  STATE_UNWRITABLE: refused("The state folder can't be written", {
    'no-home': () => ["can't create the state folder: this account has no home folder", MOVE_STATE],
    root: ({ folder, path, owner }) => {
      const sudo = `sudo -u ${shellWord(owner.replace(/^uid /, '#'))} LOCKSTEP_STATE_DIR=${shellWord(folder)}`
      return [
        `${path} belongs to ${owner}, who couldn't read what root writes there`,
        `Run lockstep as that account. Put this before the command: ${sudo}`,
        "If no other account runs lockstep, set LOCKSTEP_STATE_DIR to a folder of root's.",
      ]
    },
    folder: ({ path, fault }) => [
      `can't write the state folder: ${path} ${formatFault(fault)}`,
      MOVE_STATE,
    ],
    'failed-logins': ({ path, fault }) => [
      `can't count failed logins: ${path} ${formatFault(fault)}`,
      'Free some space, or make the folder writable for this user.',
    ],
  }),
  STATE_NOT_PREPARED: refused(
    'A job has no place that remembers failed logins',
    ({ folder }, situation) => [
      `${situation.line.command === 'check' ? 'a login without a terminal' : '--due'} needs --lock, or a state folder that doctor has prepared`,
      'It must remember failed logins between runs, or a wrong password would lock a user.',
      'In a container without a volume, add --lock dynamodb:REGION/TABLE. A table in a lost Region does not count.',
      {
        text: `If ${folder} is kept between runs, prepare it once, outside the job`,
        command: situation.command('doctor'),
      },
    ],
  ),
  TEMP_UNWRITABLE: refused("Temporary files can't be written", ({ folder, fault }) => [
    `can't write temporary files: ${folder} ${formatFault(fault)}`,
    'Set TMPDIR to a writable folder.',
  ]),
  OUT_UNWRITABLE: usage("The file that the command makes can't be written", {
    completion: ({ path, fault }) => [
      formatWriteFault(path, fault),
      'Set XDG_CACHE_HOME to a writable folder.',
    ],
    families: ({ path, fault }) => [
      `can't write ${path}`,
      `The folder ${resolve(dirname(path))} ${formatFault(fault)}.`,
      'To use another folder, add --file FILE.',
    ],
    file: ({ path, fault }) => [
      formatWriteFault(path, fault),
      'Choose another file for --out.',
      { text: 'Or print it', flags: { out: '-' } },
    ],
    extension: ({ path, asked, extension }) => [
      `can't write ${path}: lockstep doesn't write ${asked.toLowerCase()} files`,
      {
        text: `Write a ${extension} file instead`,
        flags: { out: `${path.slice(0, -asked.length)}${extension}` },
      },
    ],
  }),
  FAMILIES_UNTRUSTED: usage(
    "Another account can write lockstep.yaml, and `--file` doesn't name it",
    {
      owner: ({ path }) => [`${path} belongs to another account`, nameIt(path)],
      writable: ({ path, keeper }) => [
        `the mode of ${path} lets other accounts write it`,
        nameIt(path),
        keeper === 'mount'
          ? 'Or check it, and mount it with mode 0644.'
          : {
              text: 'Or check it, and protect it',
              command: `${keeper === 'owner' ? 'sudo ' : ''}chmod go-w ${shellWord(path)}`,
            },
      ],
    },
  ),
}

const nameIt = (file: string): Advice => ({
  text: 'It can run commands as you. If you have read it and trust it',
  flags: { file },
})
