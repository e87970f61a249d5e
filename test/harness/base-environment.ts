import { tmpdir } from 'node:os'

/**
 * Returns the variables that a test's command gets besides its own. It needs the host's `TMPDIR`,
 * since /tmp may forbid programs. The empty files keep AWS's clients from reading ~/.aws, which they
 * find even without `HOME`.
 */
export function baseEnvironment() {
  return {
    PATH: process.env['PATH'],
    TMPDIR: tmpdir(),
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  }
}
