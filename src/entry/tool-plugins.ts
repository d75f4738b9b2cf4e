/** The list of the plug-ins of the `putnext` command. Importing it gives them. No entry point of the library does. */
import { distributedTools } from '../features/shared/cli/plugin.ts'
import { toolPlugins } from '../tools/cli/plugin.ts'

toolPlugins.give([
  distributedTools, // commands and benchmarks
])
