import { describe, expect, test } from '@jest/globals'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({ rotated: testFamily('rotated'), returned: testFamily('returned') })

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

    await fleet.fault('backed-up', `--cluster=${cluster}`, HOUR)
    const { exitCode, stderr } = await since()
    expect(exitCode).toBe(6)
    expect((await since('--json')).json.regions).toMatchObject([
      { region: 'eu-west-1', new: 0 },
      { region: 'us-east-1', old: 1, new: 1 },
    ])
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
