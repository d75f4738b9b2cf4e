/** Gives this thread the plug-ins of nodes and labs. Entry points and programs import it for that effect. */
import './with-node-plugins.ts'
import * as labHooks from './lab-hooks.ts'
import * as plugins from './plugins.ts'

// So that the declarations of the entry points lead to the members that the plug-ins add to the core's types.
export type * from './plugins.ts'

const byName = new Map<string, object>(Object.entries(plugins))
for (const [name, hooks] of Object.entries<object>(labHooks)) Object.assign(byName.get(name)!, hooks)
