/** Gives this thread the plug-ins without those hooks that `lab-hooks.ts` lists. That is enough for a node, but not for a lab. */
import { signChangesWithTicket } from '../features/audit/ticket-signer.ts'
import { givePlugins } from '../node/given-plugins.ts'
import * as plugins from './plugins.ts'

signChangesWithTicket()
givePlugins(Object.values(plugins))
