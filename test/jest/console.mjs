// oclif writes with console.log; jest's own console would bypass the capture of @oclif/test.
import nodeConsole from 'node:console'

globalThis.console = nodeConsole
// Silences the SDK's warning about future Node versions, as lockstep itself does.
process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true'
// Views have no color, also if jest runs on a terminal.
process.env.FORCE_COLOR = '0'
// Screens have the same marks, whatever the host's locale is.
process.env.LC_ALL = 'C.UTF-8'
