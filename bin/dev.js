#!/usr/bin/env node
// Runs lockstep from its TypeScript sources. oclif would find them by itself, but it needs an API
// for that which TypeScript 7 doesn't have.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, Plugin } from '@oclif/core'
import { register } from 'tsx/esm/api'

// The build does the same for the bundle.
process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true'

register()
const { prepareOclif } = await import('../src/cli/prepare-oclif.ts')

const root = join(import.meta.dirname, '..')
const options = await prepareOclif(root)
const text = readFileSync(join(root, 'package.json'), 'utf8')
const pjson = JSON.parse(text.replaceAll('./dist/app/', './src/'))
const sources = new Plugin({ root, pjson, isRoot: true, ignoreManifest: true })
await sources.load()

await execute({ loadOptions: { ...options, plugins: new Map([[sources.name, sources]]) } })
