import type { CommandLineNotice, CommandLineProblem } from '../../common/problems/command-line.js'
import type { Notices, Rows } from './row.js'

export const COMMAND_LINE_ROWS: Rows<CommandLineProblem> = {}

export const COMMAND_LINE_NOTICES: Notices<CommandLineNotice> = {}
