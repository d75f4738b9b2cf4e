/** Gives this thread the plug-ins without those hooks that `lab-hooks.ts` lists. That is enough for a node, but not for a lab. */
import './client-plugins.ts'
import { givePlugins } from '../node/given-plugins.ts'
import * as plugins from './plugins.ts'

givePlugins(Object.values(plugins))
