import { describe, expect, test } from '@jest/globals'
import { cmuFamily as testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet(
  { rotated: testFamily('rotated'), returned: testFamily('returned') },
  {},
  { acceptsNoWayBack: true },
)

/** Long enough for clocks to agree that it was afterwards. */
const HOUR = '--ms=3600000'

describe('clusters backups --since', () => {
  test('names the backups that hold the old password, where the new one begins, and what deletes which', async () => {
    const place = await fleet.at('rotated')
    const { rotationId } = (await place.start()).json
    const [cluster = ''] = place.clusterFlags.map((flag) => flag.split('/')[1])
    const since = (...more: readonly string[]) =>
      place.run(['clusters', 'backups', `--since=${rotationId}`, '--region=us-east-1', ...more])

    const before = await since('--json')
    expect(before.exitCode).toBe(6)
    expect(before.json.regions).toMatchObject([
      { region: 'eu-west-1', old: 2, new: 0, firstNew: null },
      { region: 'us-east-1', old: 1, new: 0, firstNew: null },
    ])
    const { stderr: advice } = await since()
    expect(advice).toContain('Delete none of them until their Region has')
    expect(advice).toContain('Asked were us-east-1, eu-west-1 alone')

    await fleet.fault('backed-up', `--cluster=${cluster}`, HOUR)
    const { exitCode, stdout, stderr } = await since()
    expect(exitCode).toBe(6)
    expect(stdout).toMatch(/^us-east-1 +backup-\w+ +cluster-rotated\w+ .* old +2025-\S+ +made before the change$/m)
    expect(stdout).toMatch(/^us-east-1: backup-\w+ of .* is the first with the new password$/m)
    expect(stdout).toContain('eu-west-1: no backup holds the new password yet')
    // Its Region has another one; the copy and the clone's own have no successor yet.
    expect(stderr.match(/^ {2}aws cloudhsmv2 delete-backup .*$/gm)).toEqual([
      expect.stringMatching(/ --region us-east-1 --backup-id backup-\w+$/),
    ])
  })

  test('is refused where the old password is the one in use, and for what is no rotation', async () => {
    const place = await fleet.at('returned')
    await place.start(['--pause-before=canary'])
    const { rotationId } = (await place.rollback(['--yes'])).json
    const returned = await place.run(['clusters', 'backups', '--since', rotationId, '--json'])
    expect([returned.exitCode, returned.json.error.code]).toEqual([3, 'ROTATION_GOES_BACK'])
    const unsaid = await place.run(['clusters', 'backups', '--json'])
    expect([unsaid.exitCode, unsaid.json.error.code]).toEqual([2, 'FLAG_MISSING'])
  })
})
