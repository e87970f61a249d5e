import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { test } from '@jest/globals'
import { parseAllDocuments, type Tags } from 'yaml'
import { hasProgram } from '../helpers/has-program.js'
import { projectPath } from '../helpers/lockstep.js'

// Reads the files of deploy/ as their engines do, as far as the tests need it.

// biome-ignore lint/suspicious/noExplicitAny: the validators check the shape
export type Document = any

export const deployFile = (name: string): string =>
  readFileSync(projectPath('deploy', name), 'utf8')

/** A text with one mistake, to show that a check can fail. */
export const withMistake = (text: string, right: string, wrong: string): string => {
  if (!text.includes(right)) throw new Error(`the file doesn't contain ${right}`)
  return text.replace(right, wrong)
}

export const documentsIn = (text: string, customTags: Tags = []): Document[] =>
  parseAllDocuments(text, { customTags }).map((document) => document.toJS())

/** A CloudFormation template after deployment. A name without a value becomes that name. */
export const stackOf = (
  text: string,
  values: Readonly<Record<string, string | string[]>> = {},
): Document => {
  const known: typeof values = { 'AWS::Partition': 'aws', 'AWS::Region': 'us-east-1', ...values }
  const lookUp = (name: string) => known[name] ?? name
  const substitute = (pattern: string) =>
    pattern.replace(/\$\{(.+?)\}/g, (_, name) => String(lookUp(name)))
  const [template] = documentsIn(text, [
    { tag: '!Ref', resolve: (name: string) => lookUp(name) },
    { tag: '!GetAtt', resolve: (name: string) => lookUp(name) },
    { tag: '!Sub', resolve: (pattern: string) => substitute(pattern) },
  ])
  const resources = Object.entries<Document>(template.Resources)
  return Object.fromEntries(resources.map(([name, { Properties }]) => [name, Properties]))
}

/** The values of a Dockerfile's instruction, or of a unit's setting. */
export const valuesOf = (text: string, prefix: string): string[] =>
  text.split('\n').flatMap((line) => (line.startsWith(prefix) ? line.slice(prefix.length) : []))

/** Reads lines like `A=1 B=2`. */
export const variablesIn = (lines: readonly string[]): Record<string, string> =>
  Object.fromEntries(lines.flatMap((line) => line.split(' ')).map((pair) => pair.split('=')))

interface Validators {
  checkDockerfile(text: string): string[]
  checkStateMachine(definition: Document): string[]
  checkManifest(manifest: Document): Promise<string[]>
  execute(
    definition: Document,
    runTask: (parameters: Document) => Promise<unknown>,
  ): Promise<unknown>
}

export const validators = (): Promise<Validators> =>
  import(projectPath('scripts/validators/index.js'))

const isUsable = (name: string): boolean => {
  if (name === 'validators') return existsSync(projectPath('scripts/validators/node_modules'))
  if (name !== 'bwrap') return hasProgram(name)
  // Some hosts and most containers don't allow namespaces.
  return (
    spawnSync(name, '--unshare-all --unshare-user --ro-bind / / --proc /proc true'.split(' '))
      .status === 0
  )
}

/** `test`, or `test.skip` with a note if a program or the validators aren't installed. */
export const testNeeding = (...needs: string[]): typeof test => {
  const missing = needs.filter((name) => !isUsable(name))
  if (missing.length === 0) return test
  process.stderr.write(
    `test/deploy skips a test without ${missing.join(' and ')}. See deploy/README.md.\n`,
  )
  return test.skip as typeof test
}
