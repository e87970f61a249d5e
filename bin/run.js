#!/usr/bin/env node
import { importBuilt } from './built.js'

const { prepareOclif } = await importBuilt('cli/prepare-oclif.js')
const loadOptions = await prepareOclif(import.meta.dirname)
const { execute } = await import('@oclif/core')

await execute({ loadOptions })
