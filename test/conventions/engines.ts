import { readFileSync } from 'node:fs'
import { projectPath } from '../harness/project.js'

const { engines } = JSON.parse(readFileSync(projectPath('package.json'), 'utf8'))

/** The ranges of Node versions that package.json allows, such as `^20.19.0`. */
export const RANGES: string[] = engines.node.split(' || ')

/** The first version of each range, such as `20.19.0`. */
export const FIRST_VERSIONS = RANGES.map((range) => range.replace(/^\D+/, ''))
