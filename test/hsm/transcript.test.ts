import { expect, test } from '@jest/globals'
import { Transcript } from '../../src/hsm/transcript/transcript.js'

const PASSWORD = 'Zq7"Xv9Kw3Jy5'
const LOG = '2026-11-29T02:31:02.150Z INFO  [793] [cloudhsm_provider::hsm1] Retrying\r\n'

/** The lines of a dialog, without times. A string is printed one character at a time. */
const linesOf = (...steps: readonly (string | { line: string } | { password: string })[]) => {
  let print = (_: string) => {}
  const ignore = () => {}
  const onOutput = (listener: typeof print) => {
    print = listener
  }
  const transcript = new Transcript()
  const raw = { type: ignore, kill: ignore, onExit: ignore, onOutput }
  const terminal = transcript.record(raw, '/home/alice/cli', [])
  terminal.onOutput(ignore)
  for (const step of steps) {
    if (typeof step === 'string') for (const character of step) print(character)
    else if ('line' in step) terminal.type(`${step.line}\r`)
    else terminal.type(`${step.password}\r`, true)
  }
  return transcript.format('test').match(/(?<=^ +[\d.]+ [<>] ).*/gm) ?? []
}

test.each([
  ['to 10.0.1.7:2223, 10.0.1.8 and 10.0.1.7.', 'to <ipv4-1>:2223, <ipv4-2> and <ipv4-1>.'],
  ['[2600:1f18::a]:2223 ::ffff:10.0.0.1 fe80::1%eth0', '[<ipv6-1>]:2223 <ipv6-2> <ipv6-3>%eth0'],
  ['at 2600:1f18:1:2:3:4:5:6:2223 failed', 'at <ipv6-1> failed'],
  ['hsm.corp.example ip-10-0-1-7', '<host-1> <host-2>'],
  ['ssh: connect to host bastion port 22', 'ssh: connect to host <host-1> port 22'],
  ['alice@cluster-abcdefg2345 >', '<user-1>@<cluster-1> >'],
  ['hsm-abcdefg2345 eni-0a1b2c3d 123456789012', '<hsm-1> <id-1> <account-1>'],
  ['"serial-number": "5.3G1953-ICM001"', '"serial-number": "<serial-1>"'],
  ['Serial Number   :3.0A0101-ICM000001', 'Serial Number   :<serial-1>'],
  [
    '"label": "our \\"CA\\"", "check-value": "0x1a2b3c"',
    '"label": "<label-1>", "check-value": "<value-1>"',
  ],
  ['key-reference=0x00000000000e0006', 'key-reference=<hex-1>'],
  ['token n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg=', 'token <data-1>'],
  ['"new": ["bob", "eve"], "cut": "off', '"new": ["<value-1>", "<value-2>"], "cut": "<value-3>'],
  ['"username": "admin", "role": "admin"', '"username": "<user-1>", "role": "admin"'],
  ['  3  CU  bob  NO  0', '  3  CU  <user-1>  NO  0'],
  ['--username bo\x1b[1Gaws', '--username <user-1>\\x1b[1Gaws'],
  ['/usr/home/al/x ~al/x file:///home/al/x', '<path-1> <path-2> file://<path-3>'],
  ['/opt/cloudhsm/etc/acme.crt CN=Acme CA, O=Bank', '<path-1> CN=<subject-1>, O=<subject-2>'],
  ['failed:\\neni-0a1b2c3d', 'failed:\\\\n<id-1>'],
  ['{ username: "bob", label: "ca" }', '{ username: "<user-1>", label: "<label-1>" }'],
  ['in /home/alice/x.cfg', 'in <path-1>'],
  ['\x1b[1m10.0.\x1b[0m1.7 ', '\\x1b[1m<ipv4-1>\\x1b[0m\\x20'],
  ['\x1b]0;bob@jump\x07', '\\x1b]0;<user-1>@<host-1>\\x07'],
])('a transcript shows %j as %s', (printed, shown) => {
  expect(linesOf(printed)).toEqual([shown])
})

test.each([
  'cloudhsm-cli 5.17.1 on hsm2m.medium reads /opt/cloudhsm/etc/cloudhsm-cli.cfg',
  '"data": "Response Code: 187", "cluster-coverage": "full", 0x000000a3',
  'cluster hsm-info --cluster-id <CLUSTER_ID> --filter attr.token=true',
  LOG.trim(),
])('a transcript keeps %s', (printed) => {
  expect(linesOf(printed)).toEqual([printed])
})

test('a name that is typed later is hidden in an earlier message too', () => {
  expect(linesOf('BOB is odd', { line: 'login --username bob' })).toEqual([
    '<user-1> is odd',
    'login --username <user-1>\\r',
  ])
})

test('a log entry in the middle of a name reveals neither half', () => {
  expect(linesOf(`"user${LOG}name": "qq${LOG}zz"`).join()).not.toMatch(/qq|zz/)
})

test.each(
  Object.entries({
    'as it was typed': PASSWORD,
    'in part': PASSWORD.slice(0, 2),
    repainted: [...PASSWORD].map((_, at) => `\r\x1b[K${PASSWORD.slice(0, at + 1)}`).join(''),
    'repainted on the next line': `\n> Zq\r> Zq7\r> ${PASSWORD}`,
    'in color': `\n${[...PASSWORD].join('\x1b[1m')}`,
    'between log entries': [...PASSWORD].join(LOG),
    wrapped: `\n${PASSWORD.slice(0, 2)}\r\n${PASSWORD.slice(2, -1)}\r\n${PASSWORD.slice(-1)}`,
    'in JSON': `\n${JSON.stringify({ data: `bad ${PASSWORD}` })}`,
  }),
)('a password that is echoed %s is hidden', (_, echo) => {
  const [, typed, ...rest] = linesOf('Enter password:', { password: PASSWORD }, echo)
  expect(typed).toBe('<password-1>\\r')
  expect(rest.join()).not.toMatch(/[qXJ]|Kw|\b5/)
})

test.each([
  'a\\$B\\&c\\!7',
  'a%24B%26c!7',
  'a$B\\u0026c!7',
  'A $ B & C ! 7',
  '97, 36, 66, 38, 99, 33, 55',
  'YSRCJmMhNw==',
])('a password is hidden as %s, also before it is typed', (spelling) => {
  expect(linesOf(spelling, { password: 'a$B&c!7' })[0]).toBe('<password-1>')
})

test("a prompt's word stays if the password contains it", () => {
  const lines = linesOf('Enter password:', { password: 'password1' }, '\nConfirm password:')
  expect(lines.at(-1)).toBe('Confirm password:')
})

test('a long answer keeps its beginning and its end', () => {
  const lines = linesOf(`first\n${`${'x '.repeat(40)}\n`.repeat(3300)}last`)
  expect([lines[0], lines.at(-1)]).toEqual(['first\\n', 'last'])
  expect(lines).toContain('[lines left out]\\n')
})
