import { expect, test } from '@jest/globals'
import { layered, withDefaults } from '../../src/cli/with-defaults.js'
import RotateStart from '../../src/commands/rotate/start.js'
import type { Settings } from '../../src/domain/settings.js'
import { operatorErrorOf } from '../helpers/errors.js'

const said = (settings: Settings, where: string) => ({ settings, whereIs: (name: string) => `${where} ${name}` })

test('the nearest layer says it, and is named where it is wrong', async () => {
  const both = layered([
    said({ officer: 'admin' }, 'journal'),
    said({ officer: 'other', 'lockout-limit': 900 }, 'file'),
  ])
  expect(both.settings).toEqual({ officer: 'admin', 'lockout-limit': 900 })
  expect([both.whereIs('officer'), both.whereIs('lockout-limit')]).toEqual(['journal officer', 'file lockout-limit'])
  const { code, message } = await operatorErrorOf(() => withDefaults(RotateStart.flags, both))
  expect([code, message]).toEqual(['BAD_SETTING', expect.stringContaining('file lockout-limit: ')])
})
