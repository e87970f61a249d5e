import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { projectPath } from '../harness/project.js'

const RELEASE = parse(readFileSync(projectPath('.github/workflows/release.yml'), 'utf8'))

test('the only job of a release that can write comes after the guard, and waits for approval', () => {
  const { on, permissions, jobs } = RELEASE
  const writers = Object.keys(jobs).filter((name) =>
    Object.values(jobs[name].permissions).includes('write'),
  )
  expect(on).toBe('workflow_dispatch')
  expect(permissions).toEqual({})
  expect(writers).toEqual(['publish'])
  expect(jobs.publish).toMatchObject({ environment: 'release', needs: ['ci', 'image', 'pack'] })
  expect(jobs.pack.needs).toBe('guard')
})
