/** The console, and the power of machines. */

import type { ProductFeature } from '../shared/product-feature.ts'
import { powerInLab } from './lab/in-lab.ts'
import { consoleService } from './service/declaration.ts'
import { powerSchema } from './service/power/options.ts'

export const consoleFeature: ProductFeature = {
  name: 'console',
  keys: { power: powerSchema },
  services: { console: consoleService },
  effects: {
    runs: ['services.console', 'trust.allow.console'],
    commands: ['power.on', 'power.off', 'power.state', 'services.console.terminals.*.command'],
    harmless: ['power.on', 'power.off', 'power.state'],
  },
  ...powerInLab,
  topics: { 'Manage a fleet': ['console'] },
  commands: async () => (await import('./cli/console-commands.ts')).CONSOLE_COMMANDS,
}
