/** The centre, and the nodes that it manages. */

import { CENTRE_KEYS_RULE } from '../../distributed/store/protocol/port.ts'
import type { ProductFeature } from '../shared/product-feature.ts'
import type { ProductHost, ProductStatus } from '../shared/product-types.ts'
import { centreInNode } from './in-node.ts'
import { CENTRE_EVENTS } from './lab/events.ts'
import { centreInLab } from './lab/in-lab.ts'
import { centreSchema } from './options.ts'
import { centre } from './service/declaration.ts'
import { COMMANDS_RULE } from './service/protocol/settings.ts'

export const centreFeature: ProductFeature = {
  name: 'centre',
  ...centreInNode,
  keys: { centre: centreSchema },
  keysBefore: 'trust',
  aroundServices: (node: ProductHost) => ({
    context: () => ({
      centres: node.config.centre?.address,
      packageKeys: node.config.centre?.trusted ?? node.config.signing?.trusted,
      loadFileCheck: async () => (await import('./file-mistakes.ts')).fileChecks(node.features),
    }),
  }),
  services: { centre },
  effects: {
    runs: ['services.centre.power'],
    takesWork: ['services.centre.power'],
    choosesWork: ['services.centre.from', `trust.allow.${COMMANDS_RULE}`, `trust.allow.${CENTRE_KEYS_RULE}`],
    harmless: ['services.centre.trusted'],
  },
  events: CENTRE_EVENTS,
  players: async () => [(await import('./lab/lab-operator.ts')).LabOperator],
  ...centreInLab,
  topics: { 'Manage a fleet': ['centre', 'config', 'upgrade'] },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
  dryRun: async config => (await import('./cli/dry-run.ts')).dryRun(config),
  statusText: async ({ centre }: ProductStatus) => ({
    lines: centre && (await import('./cli/status-lines.ts')).centreLines(centre),
    problems: centre?.problems,
  }),
}
