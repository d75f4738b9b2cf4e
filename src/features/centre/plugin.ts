/** The centre, and the nodes that it manages. */

import { CENTRE_KEYS_RULE } from '../../distributed/store/protocol/port.ts'
import { declareFeature } from '../shared/declare-feature.ts'
import { centreInNode } from './in-node.ts'
import { CENTRE_EVENTS } from './lab/events.ts'
import { centreInLab } from './lab/in-lab.ts'
import { centreSchema } from './options.ts'
import { centre } from './service/declaration.ts'
import { COMMANDS_RULE } from './service/protocol/settings.ts'

declare module '../../node/config/schema.ts' {
  interface PluginKeys {
    centre: typeof centreSchema
  }
}

declare module '../../node/config/services.ts' {
  interface Services {
    centre: typeof centre
  }
}

declare module '../../node/services/declaration.ts' {
  interface ServiceContext {
    /** Addresses of the centres that the node follows. */
    readonly centres?: readonly string[] | undefined
    /** Loads the checks for the files of other nodes: their mistakes, and the changes that need a restart. They read no disk. */
    loadFileCheck(): Promise<{
      mistakesOf(file: unknown): readonly string[]
      restartKeysOf(before: unknown, after: unknown): readonly string[]
      restartedServicesOf?(before: unknown, after: unknown): readonly string[]
    }>
    /** The public keys that sign packages, or their files, as the node file names them. */
    readonly packageKeys?: readonly string[] | undefined
  }
  interface ServiceInfo {
    /** Whether a centre may depend on the service. A managed node then starts its services without waiting for one. */
    readonly precedesCentre?: boolean
  }
}

export type * from './in-node.ts'
export type * from './lab/in-lab.ts'

export const centreFeature = declareFeature({
  name: 'centre',
  ...centreInNode,
  keys: { centre: centreSchema },
  keysBefore: 'trust',
  aroundServices: node => ({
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
  topics: { 'Fleet management': ['centre', 'config', 'upgrade'] },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
  dryRun: async config => (await import('./cli/dry-run.ts')).dryRun(config),
  statusText: async ({ centre }) => ({
    lines: centre && (await import('./cli/status-lines.ts')).centreLines(centre),
  }),
})
