#!/usr/bin/env node
import { importBuilt } from './built.js'

const { prepareOclif } = await importBuilt('cli/prepare-oclif.js')
const { execute } = await import('@oclif/core')

await execute({ loadOptions: prepareOclif(import.meta.dirname) })
