/** The console, and the power of machines. */

import { declareFeature } from '../shared/declare-feature.ts'
import { powerInLab } from './lab/in-lab.ts'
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

export const consoleFeature = declareFeature({
  name: 'console',
  keys: { power: powerSchema },
  services: { console: consoleService },
  effects: {
    runs: ['services.console', 'trust.allow.console'],
    commands: ['power.on', 'power.off', 'power.state', 'services.console.terminals.*.command'],
    harmless: ['power.on', 'power.off', 'power.state'],
  },
  ...powerInLab,
  topics: { 'Fleet management': ['console'] },
  commands: async () => (await import('./cli/console-commands.ts')).CONSOLE_COMMANDS,
})
