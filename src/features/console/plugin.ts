/** The console, and the power of machines. */

import type { LabPlugin } from '../../lab/plugin.ts'
import { consoleService } from './service/declaration.ts'
import { powerSchema } from './service/power/options.ts'

declare module '../../node/config/schema.ts' {
  interface PluginKeys {
    power: typeof powerSchema
  }
}

declare module '../../node/config/services.ts' {
  interface Services {
    console: typeof consoleService
  }
}

export type * from './lab/in-lab.ts'

export const consolePlugin: LabPlugin = {
  name: 'console',
  order: 110,
  keys: { power: powerSchema },
  services: { console: consoleService },
  effects: {
    runs: ['services.console', 'trust.allow.console'],
    commands: ['power.on', 'power.off', 'power.state', 'services.console.terminals.*.command'],
    harmless: ['power.on', 'power.off', 'power.state'],
  },
}
