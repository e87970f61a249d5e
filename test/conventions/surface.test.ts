import { test } from '@jest/globals'
import { Config } from '@oclif/core'
import { ERROR_CODES } from '../../src/core/errors/errors.js'
import { NOTE_CODES, PROBLEM_CODES } from '../../src/family/results/finding-codes.js'
import { clusterSchema, familySchema, fileSchema } from '../../src/family/settings/schema.js'
import { expectScreen } from '../assertions/screens.js'
import { projectPath } from '../harness/project.js'

// People and scripts depend on each of these, so a new one should show in a review.
test('the commands, flags, keys and codes are those in surface.txt', async () => {
  const { commands } = await Config.load({ root: projectPath(), userPlugins: false })
  const sections = {
    Commands: commands
      .filter(({ hidden }) => !hidden)
      .map(({ id, flags }) => [id.replace(':', ' '), ...Object.keys(flags).sort()].join(' --')),
    'Keys of lockstep.yaml': Object.keys(fileSchema.shape),
    'Keys of a family': Object.keys(familySchema.shape),
    'Keys of a cluster': Object.keys(clusterSchema.shape),
    'Error codes': Object.keys(ERROR_CODES),
    'Further codes of findings': Object.keys({ ...PROBLEM_CODES, ...NOTE_CODES }).filter(
      (code) => !(code in ERROR_CODES),
    ),
  }
  const lists = Object.entries(sections).map(([title, names]) =>
    [title, ...names.sort()].join('\n  '),
  )
  expectScreen('surface.txt', lists.join('\n\n'))
})
