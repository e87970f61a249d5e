// oclif writes with console.log; jest's own console would bypass the capture of @oclif/test.
import nodeConsole from 'node:console'

globalThis.console = nodeConsole
// As the program has it: which Node the AWS SDK will want some day is no news of a test.
process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true'
// Views have no color, also if jest runs on a terminal.
process.env.FORCE_COLOR = '0'
