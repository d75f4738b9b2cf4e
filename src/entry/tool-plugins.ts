/** The list of the plug-ins of the `putnext` command. Importing it gives them. No entry point of the library does. */
import { signChangesWithTicket } from '../distributed/plugins/audit/ticket-signer.ts'
import { toolPlugins } from '../tools/cli/plugin.ts'
import { distributedTools } from '../tools/distributed/plugin.ts'

signChangesWithTicket()
toolPlugins.give([
  distributedTools, // commands and benchmarks
])
